# hadb's Python code for the monitor, the backup services and `hadb-status`, which run without Salt.
# Scope: node. Safe to run again; the services that watch it restart, the database does not.
{% from "hadb/release.jinja" import release with context %}
hadb code is installed:
  hadb.code_installed:
    - name: /usr/lib/hadb/{{ release }}

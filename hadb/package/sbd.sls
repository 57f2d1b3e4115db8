# What has to be there before Debian's sbd, which makes Corosync require it whether it has a device or not. Scope: node.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
{% set softdog = hadb.fencing.get("sbd", {}).get("watchdog") == "softdog" %}

hadb sbd starts only with a device:
  file.managed:
    - name: /etc/systemd/system/sbd.service.d/hadb.conf
    - source: salt://hadb/files/sbd.service.conf
    - template: jinja
    - context: {{ {"softdog": softdog} | json }}
    - user: root
    - group: root
    - mode: '0644'
    - makedirs: True
    - dir_mode: '0755'
{% if softdog %}

hadb softdog has a name of its own:
  file.managed:
    - name: /etc/udev/rules.d/90-hadb-softdog.rules
    - source: salt://hadb/files/softdog.rules
    - user: root
    - group: root
    - mode: '0644'

hadb sbd loads no other watchdog:
  file.absent:
    - name: /etc/systemd/system/sbd.service.d/hadb-watchdog.conf
{% endif %}
{# While the watchdog is away its driver is not known, and what was recorded stays. #}
{% for device, modules in salt["sbd.watchdog_modules"]().items() %}

hadb sbd loads the driver of its watchdog:
  file.managed:
    - name: /etc/systemd/system/sbd.service.d/hadb-watchdog.conf
    - source: salt://hadb/files/sbd-watchdog.conf
    - template: jinja
    - context: {{ {"device": device, "modules": modules} | json }}
    - user: root
    - group: root
    - mode: '0644'
    - require:
      - file: hadb sbd starts only with a device
{% endfor %}
{% endcall %}

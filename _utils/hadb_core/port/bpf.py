"""Classic BPF, in which the kernel takes programs that choose packets. It has an accumulator and an index, X."""

Instruction = tuple[int, int, int, int]
"""Code, how many to skip where true, how many where false, and a constant."""

LOAD_BYTE, LOAD_HALF, LOAD_WORD, LOAD_LENGTH = 0x30, 0x28, 0x20, 0x80
LOAD_BYTE_AT_X, LOAD_HALF_AT_X, LOAD_WORD_AT_X = 0x50, 0x48, 0x40
SET_X, TO_X, IPV4_HEADER_TO_X = 0x01, 0x07, 0xB1
AND, SHIFT_RIGHT, ADD_X, SUBTRACT_X = 0x54, 0x74, 0x0C, 0x1C
IF_EQUAL, IF_GREATER, RETURN = 0x15, 0x25, 0x06
ETHER_TYPE = 0xFFFFF000
"""As an offset: SKF_AD_PROTOCOL."""

DROP, PASS = (RETURN, 0, 0, 0), (RETURN, 0, 0, 0xFFFFFFFF)
SKIP_TCP_HEADER = (
    (LOAD_BYTE_AT_X, 0, 0, 12),
    (AND, 0, 0, 0xF0),
    (SHIFT_RIGHT, 0, 0, 2),
    (ADD_X, 0, 0, 0),
    (TO_X, 0, 0, 0),
)
"""Moves X from the header to the payload."""

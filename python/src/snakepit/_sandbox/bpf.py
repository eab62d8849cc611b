"""Turns rules about system calls into a seccomp filter, and installs it."""

from __future__ import annotations

import ctypes
import errno
import struct
from typing import TYPE_CHECKING, Final, NamedTuple

from snakepit._sandbox import syscalls
from snakepit._sandbox.policy import SandboxError

if TYPE_CHECKING:
    from collections.abc import Iterable

_LOAD, _AND, _IF_EQUAL, _IF_AT_LEAST, _RETURN = 0x20, 0x54, 0x15, 0x35, 0x06
_ALLOW, _ERRNO = 0x7FFF0000, 0x00050000
# Offsets in struct seccomp_data. Both architectures have an argument's low half first.
_NUMBER, _ARCHITECTURE, _FIRST_ARGUMENT = 0, 4, 16
_SET_MODE_FILTER, _ALL_THREADS = 1, 1
_INSTRUCTION: Final = struct.Struct("HBBI")
_ALL_BITS: Final = 0xFFFFFFFF


class Argument(NamedTuple):
    """A condition: 32 bits of an argument, under a mask, have a value."""

    position: int
    value: int
    mask: int = _ALL_BITS
    half: int = 0
    """0 for the low bits, and 1 for the high ones."""


class Rule(NamedTuple):
    """What a system call gives if all conditions hold. The first rule that fits a call decides."""

    name: str
    error: int | None
    """None lets the call run, and 0 reports success without running it."""
    conditions: tuple[Argument, ...] = ()


def assemble(rules: Iterable[Rule], architecture: str) -> bytes:
    """Makes a filter. It allows a call that no rule fits, unless the call is too new to be known.

    Calls of another architecture, such as the 32-bit ones of x86, fail too.
    """
    unknown = _instruction(_RETURN, _ERRNO | errno.ENOSYS)
    program = [
        _instruction(_LOAD, _ARCHITECTURE),
        _instruction(_IF_EQUAL, syscalls.AUDIT_ARCHITECTURES[architecture], if_true=1),
        unknown,
        _instruction(_LOAD, _NUMBER),
        _instruction(_IF_AT_LEAST, syscalls.FIRST_UNKNOWN, if_false=1),
        unknown,
    ]
    for rule in rules:
        number = syscalls.number(rule.name, architecture)
        if number is not None:
            body = _body(rule)
            program += [_instruction(_IF_EQUAL, number, if_false=len(body)), *body]
    return b"".join([*program, _instruction(_RETURN, _ALLOW)])


def _body(rule: Rule) -> list[bytes]:
    """Gives the instructions that follow once the call's number fits."""
    body = [_instruction(_RETURN, _ALLOW if rule.error is None else _ERRNO | rule.error)]
    if not rule.conditions:
        return body
    for condition in rule.conditions:
        body = [
            _instruction(_LOAD, _FIRST_ARGUMENT + 8 * condition.position + 4 * condition.half),
            _instruction(_AND, condition.mask),
            _instruction(_IF_EQUAL, condition.value & _ALL_BITS, if_false=len(body)),
            *body,
        ]
    return [*body, _instruction(_LOAD, _NUMBER)]  # the next rule compares the number again


def _instruction(code: int, value: int, *, if_true: int = 0, if_false: int = 0) -> bytes:
    return _INSTRUCTION.pack(code, if_true, if_false, value)


def install(rules: Iterable[Rule]) -> None:
    """Adds a filter to all threads of this process.

    Raises:
        SandboxError: the kernel refuses.
    """
    program = assemble(rules, syscalls.machine())
    buffer = ctypes.create_string_buffer(program)
    header = struct.pack("HP", len(program) // _INSTRUCTION.size, ctypes.addressof(buffer))
    try:
        thread = syscalls.call("seccomp", _SET_MODE_FILTER, _ALL_THREADS, header)
    except OSError as e:
        msg = f"the sandbox needs seccomp filters (CONFIG_SECCOMP_FILTER): {e.strerror}"
        raise SandboxError(msg) from None
    if thread:
        msg = f"thread {thread} has a seccomp filter of its own, so it can't be confined"
        raise SandboxError(msg)

"""Fills the variables of cells into the lines of the shell and of magics, as IPython does."""

from __future__ import annotations

import re
from typing import Any, Final

_FIELD: Final = re.compile(
    r"\{\{|\}\}|\$\$|\$\{[^{}]*\}|\{(?P<code>[^{}]+)\}|\$(?P<name>\w+(?:\.\w+)*)"
)


def expanded(command: str, names: dict[str, Any]) -> str:
    """Fills in ``{expression}`` and ``$variable``. If one fails, all are left to the shell."""

    def fill(field: re.Match[str]) -> str:
        if field["code"]:
            code, conversion = field["code"], "s"
            if code[-2:] in ("!r", "!s", "!a"):
                code, conversion = code[:-2], code[-1]
            return f"{{!{conversion}}}".format(eval(code, names))  # noqa: S307  the cell's own code
        if field[0].startswith("${") and field[0][2:-1] not in names:
            raise NameError(field[0])
        is_quoted = command.count("'", 0, field.start()) % 2 == 1
        if field["name"] and not is_quoted:
            return _value_of(field["name"], names)
        is_escape = field[0] == "$$" or (field[0] in ("{{", "}}") and "{{" in command)
        return field[0][0] if is_escape else field[0]

    try:
        return _FIELD.sub(fill, command)
    except Exception:  # noqa: BLE001  an expression may raise anything
        return command


def _value_of(path: str, names: dict[str, Any]) -> str:
    """Follows attributes, as in ``$file.name``. What is none stays as text, as in ``$name.csv``."""
    first, *rest = path.split(".")
    value = names[first]
    while rest and hasattr(value, rest[0]) and not callable(getattr(value, rest[0])):
        value = getattr(value, rest.pop(0))
    return ".".join([str(value), *rest])

"""Compiles the modules of a pack, and prints a dot for each.

Standard input has three paths for each module, each followed by a zero byte: in the pack, on disk,
and for the bytecode. marshal notes which strings the process has interned, so the program keeps
this machine's paths as bytes, and imports only what is built in or frozen.
"""

import _imp
import marshal
import os
import sys
from _frozen_importlib_external import MAGIC_NUMBER

# PEP 552: Python uses such bytecode whatever the time of its source.
UNCHECKED_HASH = (1).to_bytes(4, "little")


def bytecode_of(source: bytes, name: str) -> bytes:
    """Gives the content of a .pyc file."""
    code = compile(source, name, "exec", dont_inherit=True)
    digest = _imp.source_hash(int.from_bytes(MAGIC_NUMBER, "little"), source)
    return MAGIC_NUMBER + UNCHECKED_HASH + digest + marshal.dumps(code)


def main() -> None:
    """Writes no bytecode for a file that isn't valid Python, such as a package's template.

    Such a file gets its error instead, at the path for its bytecode with ".error".
    """
    paths = iter(sys.stdin.buffer.read().split(b"\0"))
    for name, source, target in zip(paths, paths, paths, strict=False):
        os.write(1, b".")
        with open(source, "rb") as file:
            text = file.read()
        try:
            bytecode = bytecode_of(text, os.fsdecode(name))
        except (SyntaxError, ValueError, RecursionError) as error:
            with open(target + b".error", "wb") as file:
                file.write(str(error).encode(errors="replace"))
            continue
        with open(target, "wb") as file:
            file.write(bytecode)


main()

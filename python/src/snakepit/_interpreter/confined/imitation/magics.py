"""What IPython's lines do when they run. `source` turns such a line into a call of this module."""

from __future__ import annotations

import argparse
import ast
import contextlib
import inspect
import os
import re
import shlex
import subprocess
import sys
import time
import timeit
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final, NoReturn

from typing_extensions import override

from snakepit._interpreter.confined import commands
from snakepit._interpreter.confined.imitation.expansion import expanded
from snakepit._interpreter.confined.imitation.source import UsageError
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Iterator

# It finds quoted texts too, so that a # in them isn't taken for a comment.
_COMMENT: Final = re.compile(r"""(\\.|'[^']*'|"(?:\\.|[^"\\])*")|(?:^|\s)#.*""")
_TIMEIT_OPTION: Final = re.compile(r"-(?:([nrp]) *(\d+)|[qo]+)(?:\s+|$)")
_UNITS: Final = (("s", 1.0), ("ms", 1e-3), ("µs", 1e-6))

_last_folder: Final[list[Path]] = []  # where the last %cd has come from


class _Options(argparse.ArgumentParser):
    """Reads the line of a magic."""

    def __init__(self, magic: str) -> None:
        super().__init__(magic, add_help=False, allow_abbrev=False)

    @override
    def error(self, message: str) -> NoReturn:
        text = f"{self.prog}: {message}"
        raise UsageError(text)


def skip_autoreload(_line: str) -> None:
    """Stands for ``%autoreload``."""
    sys.stderr.write("Skipped `%autoreload`: after a module's change, call importlib.reload.\n")


def skip_install(line: str) -> None:
    """Stands for a line like ``!pip install``."""
    commands.skip_install(line)


def shell(command: str) -> None:
    """Runs ``!command``."""
    commands.show(expanded(command, _names_of_caller()))


def shell_lines(command: str) -> list[str]:
    """Runs ``x = !command``, and gives the lines of its output.

    It waits for background programs too, if they keep the output open.
    """
    return commands.output_of(expanded(command, _names_of_caller())).splitlines()


def script(program: str, line: str, body: str) -> None:
    """Runs ``%%bash`` or ``%%sh``. The program gets the options that aren't IPython's."""
    parser = _Options(f"%%{program}")
    parser.add_argument("--out")
    parser.add_argument("--err")
    parser.add_argument("--no-raise-error", action="store_true")
    words = shlex.split(expanded(_COMMENT.sub(r"\1", line), _names_of_caller()))
    options, arguments = parser.parse_known_args(words)
    if not {"--bg", "--proc"}.isdisjoint(arguments):
        parser.error("use subprocess.Popen for a program in the background")
    done = subprocess.run(  # noqa: S603
        _command_of_script(program, arguments, body),
        stdout=subprocess.PIPE if options.out else None,
        stderr=subprocess.PIPE if options.err else None,
        check=False,
    )
    for name, output in ((options.out, done.stdout), (options.err, done.stderr)):
        if name:
            vars(sys.modules["__main__"])[name] = output.decode(errors="replace")
    if done.returncode and not options.no_raise_error:
        raise subprocess.CalledProcessError(done.returncode, f"%%{program}")


def _command_of_script(program: str, arguments: list[str], body: str) -> list[str]:
    """Replaces -s by -c, so that a command which reads its input can't swallow the script."""
    options, values = [], list(arguments)
    while values and values[0] not in ("-", "--") and values[0].startswith(("-", "+")):
        word = values.pop(0)
        is_letters = not word.startswith("--")
        if word != "-s":
            options.append(word.replace("s", "") if is_letters else word)
        takes_value = word.endswith(("o", "O")) if is_letters else word.endswith("file")
        if takes_value and values:  # as -o pipefail and --rcfile do
            options.append(values.pop(0))
    values = values[1:] if values[:1] in (["-"], ["--"]) else values
    return [program, *options, "-c", body, program, *values]


def write_file(line: str, body: str) -> None:
    """Runs ``%%writefile``."""
    line = re.sub(r"(^|\s+)# .*", "", line)
    rest = re.sub(r"^(-a|--append)\s+|\s+(-a|--append)$", "", line)
    if not rest or re.search(r"^-|\s--?\w+$", rest):
        raise UsageError("%%writefile takes a file's name, and -a to append")
    name = expanded(rest, _names_of_caller()).strip().strip("'\"")
    path = Path(name).expanduser()
    mode, verb = ("w", "Overwriting") if rest == line else ("a", "Appending to")
    sys.stdout.write(f"{verb if path.exists() else 'Writing'} {name}\n")
    with path.open(mode, encoding="utf-8") as file:
        file.write(body if body.endswith("\n") else body + "\n")


def change_folder(line: str) -> None:
    """Runs ``%cd``."""
    rest = re.sub(r"^-q\b\s*", "", line)
    name = expanded(rest, _names_of_caller()).strip("'\"")
    if name == "-" and not _last_folder:
        raise UsageError("%cd -: no earlier %cd is known; name the folder")
    here = []
    with contextlib.suppress(FileNotFoundError):  # it's removed
        here.append(Path.cwd())
    os.chdir(_last_folder[0] if name == "-" else Path(name or "~").expanduser())
    _last_folder[:] = here
    if rest == line:
        sys.stdout.write(f"{Path.cwd()}\n")


def working_folder(_line: str) -> str:
    """Runs ``%pwd``."""
    return str(Path.cwd())


def describe(value: Any, *, with_source: bool) -> None:
    """Runs ``value?`` or ``value??``."""
    lines = [f"Type: {type(value).__name__}"]
    with contextlib.suppress(TypeError, ValueError):
        lines.append(f"Signature: {getattr(value, '__name__', '')}{read_signature(value)}")
    text = inspect.getdoc(value) or "It has no docstring."
    if with_source:
        with contextlib.suppress(TypeError, OSError):
            text = inspect.getsource(value)
    sys.stdout.write("\n".join([*lines, text, ""]))


@contextlib.contextmanager
def timed() -> Iterator[None]:
    """Prints the time of ``%time`` and ``%%time``."""
    wall, cpu = time.perf_counter(), time.process_time()
    yield
    wall, cpu = time.perf_counter() - wall, time.process_time() - cpu
    sys.stdout.write(f"CPU times: total: {_duration(cpu)}\nWall time: {_duration(wall)}\n")


def time_once(code: str) -> Any:
    """Runs ``%time``, and gives the value of an expression."""
    frame = sys._getframe(1)  # noqa: SLF001  the cell's
    compiled = _compile_timed(code)
    with timed():
        return eval(compiled, frame.f_globals, frame.f_locals)  # noqa: S307  the cell's own code


async def time_awaited(code: str) -> Any:
    """Is time_once for a line that may await."""
    frame = sys._getframe(1)  # noqa: SLF001  the cell's
    compiled = _compile_timed(code)
    with timed():
        value = eval(compiled, frame.f_globals, frame.f_locals)  # noqa: S307  the cell's own code
        return await value if compiled.co_flags & inspect.CO_COROUTINE else value


def _compile_timed(code: str) -> Any:
    is_expression = [type(node) for node in ast.parse(code).body] == [ast.Expr]
    is_expression &= not code.endswith(";")
    mode = "eval" if is_expression else "exec"
    return compile(code, "<timed>", mode, ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)


def time_often(line: str, body: str | None = None) -> SimpleNamespace | None:
    """Runs ``%timeit``, or ``%%timeit``, whose line is the set-up. With -o it gives the times."""
    options, letters = {}, ""
    while option := _TIMEIT_OPTION.match(line):
        options[option[1]] = int(option[2] or 0)
        letters += option[0]
        line = line[option.end() :]
    code, setup = (line, "") if body is None else (body, line)
    timer = timeit.Timer(code, setup or "pass", globals=_names_of_caller())
    loops, runs = options.get("n") or timer.autorange()[0], options.get("r") or 7
    times = [total / loops for total in timer.repeat(runs, loops)]
    mean = sum(times) / runs
    deviation = (sum((each - mean) ** 2 for each in times) / runs) ** 0.5
    counts = f"mean ± std. dev. of {runs} runs, {loops:,} loops each"
    if "q" not in letters:
        sys.stdout.write(f"{_duration(mean)} ± {_duration(deviation)} per loop ({counts})\n")
    figures = {"average": mean, "stdev": deviation, "best": min(times), "worst": max(times)}
    result = SimpleNamespace(**figures, loops=loops, repeat=runs, timings=times)
    return result if "o" in letters else None


def _names_of_caller() -> dict[str, Any]:
    frame = sys._getframe(2)  # noqa: SLF001  the cell's
    return {**frame.f_globals, **frame.f_locals}


def _duration(seconds: float) -> str:
    unit, size = next((pair for pair in _UNITS if seconds >= pair[1]), ("ns", 1e-9))
    return f"{float(f'{seconds / size:.3g}'):g} {unit}"

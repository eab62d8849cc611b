"""Compares versions and evaluates markers, for the checks that run without an installer.

The library `packaging` can't be used here. These checks run at each start of a host, in the base
Python and offline. Debian's Python has no pip and no ensurepip to borrow it from, and uv builds
environments there. A test compares this module with `packaging`.
"""

import ast
import operator
import os
import platform
import re
import sys

from .formats import Table

COMPARISONS = {
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
    "!=": operator.ne,
}
TERM = r"""('[^']*'|"[^"]*"|\w+)"""
CLAUSE = re.compile(rf"{TERM}\s*([<>=!~]+|\bnot\s+in\b|\bin\b)\s*{TERM}")
VERSION = re.compile(
    r"v?(?:(?P<epoch>\d+)!)?(?P<release>\d+(?:\.\d+)*)"
    r"(?:[-_.]?(?P<pre>alpha|beta|preview|pre|rc|[abc])[-_.]?(?P<pre_number>\d*))?"
    r"(?P<post>-\d+|[-_.]?(?:post|rev|r)[-_.]?\d*)?"
    r"(?P<dev>[-_.]?dev[-_.]?\d*)?(?:\+(?P<local>[a-z0-9._-]+))?"
)
PHASES = {"alpha": "a", "beta": "b", "c": "rc", "pre": "rc", "preview": "rc"}
NO_DIGITS = re.compile(r"\D")


def check_python(table: Table, where: str) -> None:
    """Raises ValueError unless this interpreter fits requires-python. It looks for no other."""
    wanted = table.get("requires-python", "")
    for sign, version in re.findall(r"([<>=!~]+) *(\d+(?:\.\d+)*)", wanted):
        if not python_meets(sign, tuple(map(int, version.split(".")))):
            have = f"{sys.executable} is {platform.python_version()}"
            msg = f"{where} wants Python {wanted}, and {have}: set the knob python"
            raise ValueError(msg)


def python_meets(sign: str, wanted: tuple[int, ...]) -> bool:
    """Compares this interpreter's version with one clause of requires-python."""
    have = sys.version_info[:3]
    # == and != compare only as many numbers as the clause has: 3.11.7 meets ==3.11.
    if sign == "==":
        return sys.version_info[: len(wanted)] == wanted
    if sign == "!=":
        return sys.version_info[: len(wanted)] != wanted
    if sign == "~=":
        fixed = wanted[:-1]
        return have >= wanted and have[: len(fixed)] == fixed
    compare = COMPARISONS.get(sign, operator.ge)
    return bool(compare(have, wanted))


def fits(have: str, requirement: str) -> bool:
    """Compares a version with all clauses of a requirement that has no URL."""
    clauses = re.findall(r"([<>=!~]+) *([\w.*+!]+)", requirement.partition(";")[0])
    return all(meets(have, sign, version) for sign, version in clauses)


def may_exclude(requirement: str, have: str) -> bool:
    """Tells whether a version doesn't fit, or only a suffix such as +cpu or .post1 can tell."""
    suffixed = re.findall(r"[<>=!~]+ *([\d.]+[+a-zA-Z][\w.+]*)", requirement.partition(";")[0])
    is_close = any(wanted != have and meets(have, "==", wanted) for wanted in suffixed)
    return is_close or not fits(have, requirement)


def meets(have: str, sign: str, wanted: str) -> bool:
    """Compares a version with one clause by their release numbers: 2.0rc1 counts as 2.0."""
    ours, theirs = release_of(have), release_of(wanted)
    given = len(theirs)
    length = max(len(ours), given)
    ours += [0] * (length - len(ours))
    theirs += [0] * (length - given)
    if wanted.endswith(".*"):
        ours, theirs = ours[:given], theirs[:given]
    if sign == "~=":
        return ours >= theirs and ours[: given - 1] == theirs[: given - 1]
    return bool(COMPARISONS.get(sign, operator.eq)(ours, theirs))


def normal_pin(pin: str) -> str:
    """Writes name==version as uv's lock does. A package's own metadata may say 2020.06.20."""
    name, _, version = pin.partition("==")
    found = VERSION.fullmatch(version.strip().lower())
    if found is None:
        return pin
    text = f"{int(found['epoch'])}!" if int(found["epoch"] or 0) else ""
    text += ".".join(str(int(number)) for number in found["release"].split("."))
    if found["pre"]:
        text += f"{PHASES.get(found['pre'], found['pre'])}{int(found['pre_number'] or 0)}"
    if found["post"]:
        text += f".post{int(re.sub(NO_DIGITS, '', found['post']) or 0)}"
    if found["dev"]:
        text += f".dev{int(re.sub(NO_DIGITS, '', found['dev']) or 0)}"
    if found["local"]:
        parts = re.split(r"[-_.]", found["local"])
        text += "+" + ".".join(str(int(part)) if part.isdigit() else part for part in parts)
    return f"{name}=={text}"


def release_of(version: str) -> list[int]:
    """Gives the numbers at the start of a version."""
    numbers = re.match(r"v?(?:\d+!)?(\d+(?:\.\d+)*)", version)
    return [int(n) for n in numbers[1].split(".")] if numbers else []


def applies(requirement: str) -> bool:
    """Tells whether a requirement's marker holds here. A marker that can't be read doesn't."""
    marker = requirement.partition(";")[2].strip()
    if not marker:
        return True
    try:
        logic = CLAUSE.sub(lambda clause: str(clause_holds(*clause.groups())), marker)
        return holds(ast.parse(logic, mode="eval").body)
    except (KeyError, SyntaxError):
        return False


def holds(node: ast.expr) -> bool:
    """Evaluates an expression of True, False, `and` and `or`."""
    if isinstance(node, ast.BoolOp):
        combine = all if isinstance(node.op, ast.And) else any
        return combine(map(holds, node.values))
    return isinstance(node, ast.Constant) and node.value is True


def clause_holds(left: str, sign: str, right: str) -> bool:
    """Evaluates one comparison of a marker."""
    of_versions = left.endswith("_version") or right.endswith("_version")
    left, right = value_of(left), value_of(right)
    if sign.endswith("in"):
        return (left in right) == (sign == "in")
    if of_versions:
        return meets(left, sign, right)
    return bool(COMPARISONS.get(sign, operator.eq)(left, right))


def value_of(term: str) -> str:
    """Gives the value of a marker's string or variable."""
    if term[0] in "'\"":
        return term[1:-1]
    return {
        "os_name": os.name,
        "sys_platform": sys.platform,
        "platform_machine": platform.machine(),
        "platform_python_implementation": platform.python_implementation(),
        "platform_release": platform.release(),
        "platform_system": platform.system(),
        "python_version": f"{sys.version_info.major}.{sys.version_info.minor}",
        "python_full_version": platform.python_version(),
        "implementation_name": sys.implementation.name,
        "implementation_version": ".".join(map(str, sys.implementation.version[:3])),
    }[term]

"""Runs the forbidden actions without a sandbox, and then inside one."""

from __future__ import annotations

import json
import os
import sys
import traceback
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from snakepit._sandbox import confine, layers
from snakepit._sandbox.policy import Policy
from snakepit._sandbox.selftest import targets
from snakepit._sandbox.selftest.actions import ACTIONS
from snakepit._sandbox.selftest.targets import Targets

if TYPE_CHECKING:
    from collections.abc import Callable


def report(
    namespaces: Literal["auto", "required", "off"], *, supervised: bool, newest_abi: int = 0
) -> None:
    """Prints a JSON object with three lists of actions: refused, allowed and untried.

    An action is untried if this system refuses it without a sandbox too.

    Args:
        namespaces: as in a policy.
        supervised: confine as the interpreter does, and not as an ordinary adapter's worker does.
        newest_abi: as in a policy.
    """
    with Targets() as t:
        possible = [name for name in ACTIONS if _in_child(partial(_works, name, t))]
    with Targets() as t:
        policy = Policy(
            t.private,
            read=(str(t.readable),),
            namespaces=namespaces,
            memory=targets.MEMORY_LIMIT,
            open_files=targets.DESCRIPTOR_LIMIT,
            file_size=targets.FILE_LIMIT,
            supervised=supervised,
            newest_abi=newest_abi,
        )
        allowed = _in_child(partial(_allowed_inside, policy, t))
    outcome = {
        "refused": [name for name in possible if name not in allowed],
        "allowed": allowed,
        "untried": [name for name in ACTIONS if name not in possible and name not in allowed],
    }
    sys.stdout.write(json.dumps(outcome))


def _allowed_inside(policy: Policy, t: Targets) -> list[str]:
    if policy.supervised:
        own = [int(fd) for fd in os.listdir("/proc/self/fd")]  # noqa: PTH208  one is _in_child's
        confine.narrow(policy, confine.enter(policy, own))
    else:
        sockets = t.top / "sockets"
        sockets.mkdir()
        layers.apply(policy, layers.Needs(socket_folder=str(sockets)))
        layers.seal(policy)
    t.files, t.home = Path.cwd(), Path.home()
    return [name for name in ACTIONS if _works(name, t)]


def _works(name: str, t: Targets) -> bool:
    os.chdir(t.files)
    try:
        ACTIONS[name](t)
    except OSError:
        return False
    return True


def _in_child(work: Callable[[], object]) -> Any:
    """Gives the result of work, which can't change this process."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            os.write(writer, json.dumps(work()).encode())
        except BaseException:  # noqa: BLE001  the child mustn't go on as its parent
            traceback.print_exc()
        finally:
            os._exit(0)
    os.close(writer)
    with os.fdopen(reader) as answer:
        text = answer.read()
    os.waitpid(child, 0)
    if not text:
        raise ChildProcessError("the trial has ended without a result")
    return json.loads(text)

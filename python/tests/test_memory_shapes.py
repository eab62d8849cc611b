"""A class that new code has changed gets the right values, or the call fails and says why."""

import pytest

from test_memory_restores import worker_after

SOURCE = """
import dataclasses, types
import pydantic
from snakepit import Adapter, Context, tool

{account}

class Books(Adapter):
    @tool
    def run(self, ctx: Context, code: str):
        try:
            return eval(code, globals(), {{"m": ctx.session.memory}})
        except Exception as e:
            return f"{{type(e).__name__}}: {{e}}"
{hook}
"""
FIELDS = "\n    owner: str = ''\n    balance: int = 0"
PLAIN = "@dataclasses.dataclass\nclass Account:" + FIELDS
FROZEN = "@dataclasses.dataclass(frozen=True, slots=True)\nclass Account:" + FIELDS
MODEL = "class Account(pydantic.BaseModel):" + FIELDS
ERROR = """
class Account(Exception):
    def __init__(self, owner, balance):
        super().__init__(owner)
        self.balance = balance
"""
AS_NAMESPACE = "renamed={__name__ + '.Account': types.SimpleNamespace}"


def changed(tmp_path, old, new, load=None):
    with worker_after(None, tmp_path, SOURCE.format(account=old, hook="")) as first:
        assert first.run("m.update(v=Account(owner='ann', balance=100))") is None
        assert first.save().left_out == {}
    hook = f"    def on_memory_migrate(self, session, checkpoint): return checkpoint.load({load})"
    return worker_after(
        first, tmp_path, SOURCE.format(account=new, hook="" if load is None else hook)
    )


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        (PLAIN, FROZEN, "is a frozen dataclass with slots now"),
        (PLAIN, MODEL, "is a pydantic model now"),
        (MODEL, PLAIN, "was a pydantic model"),
        (PLAIN, PLAIN.replace("balance", "cents"), "lost the field balance and gained cents"),
        (MODEL, MODEL.replace("balance", "cents"), "lost the field balance and gained cents"),
    ],
    ids=["frozen", "to model", "from model", "renamed", "renamed in a model"],
)
def test_change_that_would_give_wrong_values_is_an_error(tmp_path, old, new, cause):
    with changed(tmp_path, old, new) as host:
        assert cause in host.run("m")


@pytest.mark.parametrize(
    ("old", "new", "load"),
    [
        (FROZEN, PLAIN, None),
        (PLAIN, PLAIN + "\n    fee: int = 1", None),
        (PLAIN + "\n    fee: int = 1", PLAIN, None),
        (PLAIN, PLAIN.replace("balance", "cents"), ""),
        (PLAIN, MODEL, AS_NAMESPACE),
        (MODEL, PLAIN, AS_NAMESPACE),
        (FROZEN, "", AS_NAMESPACE),
    ],
    ids=["thawed", "added", "removed", "renamed", "to model", "from model", "gone"],
)
def test_old_values_come_back(tmp_path, old, new, load):
    with changed(tmp_path, old, new, load) as host:
        assert host.run("[m['v'].owner, m['v'].balance]") == ["ann", 100]
        assert host.save().left_out == {}


def test_exception_as_a_namespace_keeps_its_arguments(tmp_path):
    with changed(tmp_path, ERROR, "", AS_NAMESPACE) as host:
        assert host.run("[*m['v'].args, m['v'].balance]") == ["ann", 100]
        assert host.run("type(m['v']) is types.SimpleNamespace") is True

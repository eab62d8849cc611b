"""A class that new code has changed gets the right values, or the call fails and says why."""

import pytest

from snakepit import Context, errors, tool
from snakepit.testing import Harness
from test_memory_restores import worker_after

pytestmark = pytest.mark.slow

SOURCE = """
import dataclasses, types, typing
import attrs, msgspec, pydantic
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
ATTRS = "@attrs.define\nclass Account:" + FIELDS
SLIM = PLAIN.replace("dataclass\n", "dataclass(slots=True)\n")
FIELDS_ERROR = PLAIN.replace("Account:", "Account(Exception):")
BARE = "class Account:\n    def __init__(self, **given): vars(self).update(given)"
EXTRAS = "class Account(pydantic.BaseModel, extra='allow'):\n    fee: int = 1"
TUPLE = "class Account(typing.NamedTuple):" + FIELDS
STRUCT = "class Account(msgspec.Struct):" + FIELDS
OWN = "\n    def __setstate__(self, state): vars(self).update(state)"
OWN_OF_MODEL = "\n    def __setstate__(self, state): super().__setstate__(state)"
PACKED = """
    def __getstate__(self): return {"o": self.owner}
    def __setstate__(self, state): self.owner = state["o"]
"""
OLD_MODEL = "import pydantic.v1\n" + MODEL.replace("pydantic.", "pydantic.v1.")
BASE = "class Base: pass\n"
HOOK = "    def on_memory_migrate(self, session, checkpoint): return checkpoint.load({})"
AS_ITSELF = "renamed={__name__ + '.Account': Account}"
AS_NAMESPACE = "renamed={__name__ + '.Account': types.SimpleNamespace}"


def changed(tmp_path, old, new, load=None):
    with worker_after(None, tmp_path, SOURCE.format(account=old, hook="")) as first:
        assert first.run("m.update(v=Account(owner='ann', balance=100))") is None
        assert first.save().left_out == {}
    hook = "" if load is None else HOOK.format(load)
    return worker_after(first, tmp_path, SOURCE.format(account=new, hook=hook))


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        (PLAIN, FROZEN, "is a frozen dataclass with slots now"),
        (PLAIN, MODEL, "is a pydantic model now"),
        (MODEL, PLAIN, "was a pydantic model"),
        (OLD_MODEL, MODEL, "was a model of pydantic 1"),
        (PLAIN + PACKED, PLAIN, "the field owner, for which its old objects have no value"),
        (PLAIN + OWN, MODEL, "is a pydantic model now"),
        (PLAIN + OWN, FROZEN, "is a frozen dataclass with slots now"),
        (TUPLE, MODEL.replace("balance", "cents"), "is a class of pydantic now"),
        (STRUCT, MODEL.replace("balance", "cents"), "is a class of pydantic now"),
        (PLAIN, PLAIN.replace("balance", "cents"), "lost the field balance and gained cents"),
        (MODEL, MODEL.replace("balance", "cents"), "lost the field balance and gained cents"),
        (FIELDS_ERROR, FIELDS_ERROR.replace("balance", "cents"), "lost the field balance"),
        (BARE, PLAIN.replace("balance", "cents"), "gained the field cents"),
        (SLIM, ATTRS, "a class of attrs with slots now"),
        (PLAIN + "\n    _n: int = 1", PLAIN + "\n    n: int = 1", "lost the field _n"),
        (PLAIN, "class Account(typing.TypedDict):\n    owner: str", "a subclass of dict now"),
        (MODEL, MODEL + "\n    fee: int", "gained the field fee"),
        (MODEL + "\n    _n: int = 1", MODEL + "\n    _m: int = 1", "lost the field _n"),
    ],
    ids=lambda text: text[-24:],
)
def test_change_that_would_give_wrong_values_is_an_error(tmp_path, old, new, cause):
    with changed(tmp_path, old, new) as host:
        assert cause in host.run("m")


def test_hook_for_an_older_checkpoint_accepts_no_renamed_field(tmp_path):
    other = "renamed={'gone.Turn': Account}"
    with changed(tmp_path, PLAIN, PLAIN.replace("balance", "cents"), other) as host:
        assert "lost the field balance" in host.run("m")


@pytest.mark.parametrize(
    ("old", "default"),
    [
        (MODEL, "[]"),
        (PLAIN, "dataclasses.field(default_factory=list)"),
        (SLIM, "dataclasses.field(default_factory=list)"),
        (ATTRS, "attrs.Factory(list)"),
        (OLD_MODEL, "[]"),
    ],
    ids=["model", "dataclass", "slots", "attrs", "old model"],
)
def test_new_field_gets_its_default(tmp_path, old, default):
    with changed(tmp_path, old, f"{old}\n    tags: list = {default}") as host:
        assert host.run("m['v'].tags == [] and m['v'] == Account(owner='ann', balance=100)") is True


@pytest.mark.parametrize("old", [FROZEN, MODEL.replace("Model", "Model, frozen=True")], ids="dm")
def test_key_that_has_gained_a_field_is_found(tmp_path, old):
    with worker_after(None, tmp_path, SOURCE.format(account=old, hook="")) as first:
        first.run("m.update(v=[{Account(owner='a')}, {(Account(owner='a'),): 1}])")
        first.run("m.update(small=[{Account(balance=n): n} for n in range(200)])")
        assert first.save().left_out == {}
    source = SOURCE.format(account=old + "\n    fee: int = 3", hook="")
    with worker_after(first, tmp_path, source) as second:
        found = second.run("[(a := Account(owner='a')) in m['v'][0], m['v'][1][a,]]")
        assert found == [True, 1]
        assert second.run("all(Account(balance=n) in d for n, d in enumerate(m['small']))") is True


def test_two_classes_that_have_become_one_get_its_defaults(tmp_path):
    old = PLAIN.replace("Account", "Old") + "\n" + PLAIN + "\n    fee: int = 1"
    with worker_after(None, tmp_path, SOURCE.format(account=old, hook="")) as first:
        first.run("m.update(v=[Old(), Account(fee=2)])")
        assert first.save().left_out == {}
    new = PLAIN + "\n    fee: int = 1\n    tax: int = 3"
    hook = HOOK.format("renamed={__name__ + '.Old': Account}")
    with worker_after(first, tmp_path, SOURCE.format(account=new, hook=hook)) as second:
        assert second.run("[list(vars(a).values())[2:] for a in m['v']]") == [[1, 3], [2, 3]]


@pytest.mark.parametrize("load", [AS_ITSELF, AS_NAMESPACE])
def test_generic_model_is_migrated_by_its_plain_name(tmp_path, load):
    old = "T = typing.TypeVar('T')\n" + MODEL.replace("Model", "Model, typing.Generic[T]")
    with worker_after(None, tmp_path, SOURCE.format(account=old, hook="")) as first:
        first.run("m.update(v=Account[str](owner='ann'))")
        assert first.save().left_out == {}
    source = SOURCE.format(account=old + "\n    fee: int", hook=HOOK.format(load))
    with worker_after(first, tmp_path, source) as second:
        assert second.run("m['v'].owner") == "ann"


def test_new_private_attribute_of_a_model_gets_its_default(tmp_path):
    with changed(tmp_path, MODEL, MODEL + "\n    _calls: int = 3") as host:
        assert host.run("m['v']._calls") == 3


def test_deleted_private_attribute_of_a_model_stays_deleted(tmp_path):
    source = SOURCE.format(account=MODEL + "\n    _calls: int = 3", hook="")
    with worker_after(None, tmp_path, source) as first:
        assert first.run("m.update(v=Account()) or delattr(m['v'], '_calls')") is None
        assert first.save().left_out == {}
    with worker_after(first, tmp_path, source) as second:
        assert second.run("hasattr(m['v'], '_calls')") is False


def test_ordered_dict_whose_keys_have_gained_a_field_keeps_its_order(tmp_path):
    old = "import collections\n" + MODEL.replace("Model", "Model, frozen=True")
    with worker_after(None, tmp_path, SOURCE.format(account=old, hook="")) as first:
        first.run("m.update(v=collections.OrderedDict({Account(owner=o): o for o in 'abc'}))")
        assert first.run("m['v'].move_to_end(Account(owner='a'))") is None
        assert first.save().left_out == {}
    source = SOURCE.format(account=old + "\n    fee: int = 3", hook="")
    with worker_after(first, tmp_path, source) as second:
        assert second.run("''.join(m['v'].values()) + m['v'][Account(owner='c')]") == "bcac"


def test_model_dumps_a_new_field_in_its_place(tmp_path):
    new = MODEL.replace("    balance", "    fee: int = 1\n    balance")
    with changed(tmp_path, MODEL, new) as host:
        assert host.run("list(m['v'].model_dump().values())") == ["ann", 1, 100]


def test_struct_is_not_converted_again_by_its_post_init(tmp_path):
    struct = STRUCT + "\n    def __post_init__(self): self.balance *= 100"
    with changed(tmp_path, struct, struct) as host:
        assert host.run("m['v'].balance") == 10_000


def test_context_is_refused_by_its_name(tmp_path):
    source = SOURCE.format(account="", hook="").replace('{"m":', '{"ctx": ctx, "m":')
    with worker_after(None, tmp_path, source) as host:
        assert "Context belongs to its call" in host.run("m.update(v=[ctx])")


def test_class_of_an_installed_package_is_checked_too(tmp_path):
    package = tmp_path / "site-packages"
    package.mkdir()
    source = SOURCE.format(account="from acme import Account", hook="")
    source = f"import sys; sys.path.append({str(package)!r})" + source
    (package / "acme.py").write_text("import dataclasses\n" + PLAIN)
    with worker_after(None, tmp_path, source) as first:
        first.run("m.update(v=Account('ann', 100))")
        assert first.save().left_out == {}
    (package / "acme.py").write_text("import dataclasses\n" + FROZEN)
    with worker_after(first, tmp_path, source) as second:
        assert "is a frozen dataclass with slots now" in second.run("m")


@pytest.mark.parametrize(
    ("old", "new", "load"),
    [
        (FROZEN, PLAIN, None),
        (PLAIN + OWN, PLAIN, None),
        (MODEL + OWN_OF_MODEL, MODEL, None),
        (PLAIN, BASE + SLIM.replace("Account:", "Account(Base):"), None),
        (BARE, BASE + SLIM.replace("Account:", "Account(Base):"), None),
        (BARE, ATTRS, None),
        (PLAIN, ATTRS, None),
        (EXTRAS, EXTRAS + FIELDS, None),
        (PLAIN, PLAIN + "\n    fee: int = 1", None),
        (PLAIN + "\n    fee: int = 1", PLAIN, None),
        (PLAIN, PLAIN.replace("balance", "cents"), AS_ITSELF),
        (PLAIN, MODEL, AS_NAMESPACE),
        (MODEL, PLAIN, AS_NAMESPACE),
        (OLD_MODEL, MODEL, AS_NAMESPACE),
        (OLD_MODEL, OLD_MODEL + "\n    _n = pydantic.v1.PrivateAttr(3)", None),
        (FROZEN, "", AS_NAMESPACE),
    ],
    ids=lambda text: str(text)[-16:],
)
def test_old_values_come_back(tmp_path, old, new, load):
    with changed(tmp_path, old, new, load) as host:
        assert host.run("[m['v'].owner, m['v'].balance]") == ["ann", 100]
        assert host.save().left_out == {}


def test_exception_as_a_namespace_keeps_its_arguments(tmp_path):
    with changed(tmp_path, ERROR, "", AS_NAMESPACE) as host:
        assert host.run("[*m['v'].args, m['v'].balance]") == ["ann", 100]
        assert host.run("type(m['v']) is types.SimpleNamespace") is True


class Basket:
    pass


def test_attribute_that_a_restored_object_lacks_is_explained():
    @tool
    def coupon(ctx: Context, *, is_new_code: bool) -> None:
        basket = ctx.session.memory.setdefault("basket", Basket())
        return basket.coupon if is_new_code else None

    with Harness(coupon, session="ann") as tools:
        with pytest.raises(errors.ToolFailedError) as before:
            tools.call("coupon", is_new_code=True)
        tools.sleep()
        with pytest.raises(errors.ToolFailedError) as after:
            tools.call("coupon", is_new_code=True)
    assert not before.value.hint
    assert "`coupon = None`" in after.value.hint
    assert "on_memory_migrate" in after.value.hint

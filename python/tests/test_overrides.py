"""Methods that override a tool without @tool, through several classes."""

from decimal import Decimal

from pydantic import BaseModel, Field

from snakepit import Adapter, tool
from snakepit.testing import Harness


class Shown(BaseModel):
    text: str


class Base(Adapter):
    @tool
    def run(self, price, dry: bool = False, tries: int = Field(3)):
        return [price, dry, tries]


def test_a_mixin_has_the_defaults_and_hints_of_the_class_below_it() -> None:
    class Middle(Base):
        def run(self, price: Decimal, dry=True) -> Shown:
            return {"text": f"{price * 2} {dry}", "password": "secret"}

    class Logged:
        def run(self, *args, **kwargs) -> object:
            return super().run(*args, **kwargs)

    class Service(Logged, Middle): ...

    with Harness(Service, declared=True) as tools:
        assert tools.call("run", price="1.5") == {"text": "3.0 True"}


def test_keywords_have_only_what_the_caller_has_given() -> None:
    class Careful(Base):
        def run(self, **kwargs):
            return super().run(**dict({"dry": True}, **kwargs))

    with Harness(Careful) as tools:
        assert tools.call("run", price=1) == [1, True, 3]
        assert tools.call("run", price=1, dry=False) == [1, False, 3]


def test_a_renamed_parameter_without_a_hint_is_reported(caplog) -> None:
    class Renamed(Base):
        def run(self, price, simulate=False): ...

    Harness(Renamed).close()
    assert "the base's hint is for 'dry'" in caplog.text


def test_a_parameter_that_is_taken_up_again_has_its_first_hint() -> None:
    class First(Adapter):
        @tool
        def count(self, tags: frozenset[str] = frozenset()) -> int:
            return -len(tags)

    class Second(First):
        def count(self):
            return 0

    class Third(Second):
        def count(self, tags=frozenset()):
            return len(tags)

    with Harness(Third) as tools:
        assert tools.call("count", tags=["a", "a"]) == 1

"""Hints that mean here what they mean to pydantic, as arguments and as declared results."""

import contextlib
import dataclasses
import datetime as dt
import json
import types
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Annotated, Any, Literal

import jsonschema
import msgspec
import numpy as np
import pytest
from pydantic import (
    AfterValidator,
    AliasChoices,
    AliasPath,
    Base64Bytes,
    BaseModel,
    ConfigDict,
    Field,
    OnErrorOmit,
    PlainSerializer,
    SecretStr,
    SkipValidation,
    TypeAdapter,
    ValidationError,
    WrapSerializer,
    computed_field,
    create_model,
    field_serializer,
    field_validator,
    model_validator,
    with_config,
)
from pydantic.alias_generators import to_camel
from pydantic_core import core_schema
from typing_extensions import TypedDict

from hinted import signature_of
from snakepit import DefinitionError, errors, tool
from snakepit._adapter import collect
from snakepit._values.codec import JSON
from snakepit.testing import Harness

ANN = {"name": "ann"}
ROW = {"name": "ann", "password_hash": "secret"}


def received(hint, value):
    got = []

    def take(x): got.append(x)  # fmt: skip

    take.__annotations__ = {"x": hint}
    with Harness(tool(take)) as tools:
        tools.call("take", x=value)
    return got[0]


def sent(hint, value, *, aliases=False, **options):
    """Gives the JSON that HTTP sends, which must fit the published schema."""

    def give(): return value  # fmt: skip

    give.__annotations__ = {"return": hint}
    adapter = tool(give)
    with Harness(adapter, declared=True, result_aliases=aliases, **options) as tools:
        got = json.loads(JSON.encode(tools.call("give"), strict=False))
    schema = collect(adapter).tools["give"].signature.result.schema(aliases=aliases)
    jsonschema.validate(got, json.loads(schema or "{}"))
    return got


class User(BaseModel):
    name: str


class StoredUser(User):
    password_hash: str


class Staff(BaseModel):
    name: str
    rank: int = Field(0, validation_alias=AliasChoices("grade", AliasPath("job", "rank")))


class Anyone(BaseModel):
    model_config = ConfigDict(extra="allow")


class Renaming(BaseModel):
    title: str

    @model_validator(mode="before")
    @classmethod
    def renamed(cls, data):
        return {"title": data["name"]}


@dataclasses.dataclass
class Name:
    name: str


@dataclasses.dataclass
class Ranked:
    name: str
    rank: int


class Held(BaseModel):
    user: User


class Loose(BaseModel):
    user: dict


class Named(TypedDict):
    name: str


@pytest.mark.parametrize(
    ("hint", "value", "kind"),
    [
        (User | Staff, ANN, User),
        (User | Staff, ROW, User),
        (User | Staff | None, ANN | {"rank": 1}, Staff),
        (User | Staff, ANN | {"grade": 1}, Staff),
        (User | Staff, ANN | {"job": {"rank": 1}}, Staff),
        (User | Staff, ANN | {"rank": "high"}, User),
        (User | Anyone, ROW, User),
        (Held | Loose, {"user": ROW}, Held),
        (Renaming | User | Staff, ANN, Renaming),
        (Name | Ranked, ANN | {"rank": 1}, Ranked),
        (Named | Ranked, ANN | {"rank": 1}, Ranked),
        (Annotated[User | Staff, Field(union_mode="left_to_right")], ANN | {"rank": 1}, User),
    ],
)
def test_a_union_takes_the_class_that_has_the_most_fields_filled(hint, value, kind):
    assert type(received(hint, value)) is kind


KEYS = [
    int,
    float,
    bool,
    str,
    int | None,
    Literal["007"],
    list[int],
    list[str],
    dict[str, int],
    Any,
]


@pytest.mark.parametrize("first", KEYS, ids=str)
def test_a_tie_in_fields_goes_to_the_model_that_pydantic_takes(first):
    for second in KEYS:
        hint = create_model("First", key=(first, ...)) | create_model("Second", key=(second, ...))
        ours, theirs = signature_of(hint), TypeAdapter(hint)
        for key in ("007", "2024-02-29", 1, 1.5, True, ["7"], [7], {"7": 7}):
            with contextlib.suppress(ValidationError):
                wanted = theirs.validate_python({"key": key})
                assert ours.bind({"x": {"key": key}})[1]["x"] == wanted, (second, key)


def test_the_keys_inside_a_list_count_for_a_union():
    assert received(list[Name] | list[Ranked], [ANN | {"rank": 1}]) == [Ranked("ann", 1)]


class Upload(BaseModel):
    model_config = ConfigDict(alias_generator=to_camel)
    data: Base64Bytes | None = None
    raw_data: bytes = b""


def test_base64_in_a_model_is_decoded_and_encoded_once():
    upload = received(Upload, {"data": "YUdrPQ==", "rawData": "aGk="})
    assert (upload.data, upload.raw_data) == (b"aGk=", b"hi")
    assert sent(Upload, upload) == {"data": "YUdrPQ==", "raw_data": "aGk="}


def test_bytes_under_an_alias_are_base64_as_under_their_name():
    with pytest.raises(errors.InvalidArgumentsError, match="rawData"):
        received(Upload, {"rawData": "hi there!"})


def test_a_configured_class_keeps_the_conversions_of_a_plain_one(caplog):
    @with_config(ConfigDict(extra="forbid", alias_generator=to_camel))
    @dataclasses.dataclass
    class Batch:
        raw_data: bytes = b""
        sizes: Iterable[int] = ()
        count: Annotated[int, msgspec.Meta(ge=0)] = 0

    assert received(Batch, {"rawData": "aGk=", "sizes": [1]}) == Batch(b"hi", [1])
    for wrong in (-1, "1"):
        with pytest.raises(errors.InvalidArgumentsError):
            received(Batch, {"count": wrong})
    assert not caplog.text


@with_config(ConfigDict(extra="forbid", alias_generator=to_camel, str_to_lower=True))
class Login(TypedDict):
    user_name: str


@dataclasses.dataclass
class Card:
    pin: str
    chip: bytes = b""

    @field_validator("pin")
    @classmethod
    def four_digits(cls, pin):
        assert len(pin) == 4
        return pin

    @field_serializer("pin")
    def masked(self, pin) -> str:
        return "*" * len(pin)

    @computed_field
    def valid(self) -> bool:
        return True


@dataclasses.dataclass
class Series:
    __pydantic_config__ = ConfigDict(arbitrary_types_allowed=True, extra="forbid")
    values: np.ndarray
    start: dt.date

    @field_validator("start", mode="before")
    @classmethod
    def year(cls, text):
        return f"{text}-01-01"


def test_the_config_and_validators_of_a_plain_class_check_arguments():
    assert received(Login, {"userName": "ANN"}) == {"user_name": "ann"}
    assert received(Card, {"pin": "1234", "chip": "aGk="}) == Card("1234", b"hi")
    for hint, value in [(Login, {"userName": "a", "admin": True}), (Card, {"pin": "1"})]:
        with pytest.raises(errors.InvalidArgumentsError):
            received(hint, value)


def test_a_configured_class_still_gets_arrays():
    series = received(Series, {"values": [1, 2], "start": "2024"})
    assert (series.values.sum(), series.start) == (3, dt.date(2024, 1, 1))


@with_config(ConfigDict(strict=True))
@dataclasses.dataclass
class Stay:
    start: dt.date
    nights: int = 1


def test_a_strict_dataclass_takes_a_map_with_json_forms():
    assert received(Stay, {"start": "2024-02-29"}) == Stay(dt.date(2024, 2, 29))
    with pytest.raises(errors.InvalidArgumentsError):
        received(Stay, {"start": "2024-02-29", "nights": "2"})


def test_a_class_that_pydantic_cannot_check_is_refused():
    @with_config(ConfigDict(extra="forbid"))
    @dataclasses.dataclass
    class Curve:
        values: np.ndarray

    with pytest.raises(DefinitionError, match="the config and the decorators of Curve"):
        signature_of(Curve)


@pytest.mark.parametrize("check", [False, True])
def test_the_config_and_serializers_of_a_plain_class_shape_results(check):
    card = {"pin": "****", "chip": "", "valid": True}
    assert sent(Card, Card("1234"), check_results=check) == card
    assert sent(list[Card], [{"pin": "1234"}], check_results=check) == [card]
    assert sent(Login, {"user_name": "a"}, aliases=True, check_results=check) == {"userName": "a"}
    assert sent(Login, {"userName": "a"}, check_results=check) == {"user_name": "a"}


def holder(hint, value):
    """Makes a model's class and an instance whose field was assigned without validation."""
    kind = type("Holder", (BaseModel,), {"__annotations__": {"x": hint}})
    return kind, kind.model_construct(x=value)


STORED = StoredUser(**ROW)
Wrapped = Annotated[User, WrapSerializer(lambda value, handler: handler(value))]


@pytest.mark.parametrize(
    ("hint", "value", "want"),
    [
        (list[User], (STORED,), [ANN]),
        (list[User], {1: STORED}.values(), [ANN]),
        (tuple[User, ...], [ROW], [ANN]),
        (Sequence[User], [ROW], [ANN]),
        (dict[str, User], types.MappingProxyType({"a": STORED}), {"a": ANN}),
        (list[User] | int, (STORED,), [ANN]),
        (User | str, types.SimpleNamespace(**ROW), ANN),
        (Named, STORED, ANN),
        (Wrapped, ROW, ANN),
    ],
)
def test_what_was_assigned_to_a_field_has_only_the_declared_fields(hint, value, want):
    assert sent(*holder(hint, value)) == {"x": want}


@pytest.mark.parametrize("hint", [list[User], dict[str, User]])
def test_a_model_in_the_place_of_a_container_is_refused(hint):
    with pytest.raises(errors.InvalidResultError):
        sent(*holder(hint, STORED))


class Chief(Staff):
    salary: int = 1


@pytest.mark.parametrize("kind", [Staff, Chief])
def test_a_field_with_a_union_keeps_the_class_of_its_value(kind):
    value, want = kind(name="ann", grade=2), ANN | {"rank": 2}
    assert sent(*holder(list[User] | list[Staff], [value])) == {"x": [want]}
    assert sent(*holder(Named | Staff, value)) == {"x": want}
    assert sent(*holder(Wrapped | Staff, value)) == {"x": want}


def test_the_hint_base_model_gives_the_fields_of_each_model():
    assert sent(list[BaseModel], [User(**ANN)]) == [ANN]


def test_text_in_the_place_of_a_secret_is_masked():
    assert sent(dict[str, SecretStr], {"token": "secret"}) == {"token": "**********"}


def test_attributes_fill_the_fields_that_to_dict_leaves_out():
    class Row:
        name, rank, password_hash = "ann", 2, "secret"

        def to_dict(self) -> dict[str, Any]:
            return {"name": "Ann"}

    assert sent(Ranked, Row()) == {"name": "Ann", "rank": 2}


@dataclasses.dataclass
class Note:
    note_id: Annotated[int, Field(alias="noteId")]
    tags: list[str] = dataclasses.field(default_factory=list)
    due: Annotated[str | None, Field(exclude_if=lambda due: due is None)] = None


def test_a_dict_for_a_dataclass_gives_what_an_instance_gives():
    assert sent(Note, {"noteId": 1}) == sent(Note, Note(1)) == {"note_id": 1, "tags": []}


def test_vars_of_a_dataclass_has_the_fields_that_were_left_at_their_defaults():
    @dataclasses.dataclass(frozen=True)
    class Options:
        url: str
        verify: bool = True
        retries: int = 0

    (got,) = received(list[Options], [{"url": "u", "retries": 2}])
    assert list(vars(got).items()) == list(vars(Options("u", retries=2)).items())


Doubled = Annotated[int, AfterValidator(lambda n: n * 2)]


@with_config(ConfigDict(extra="forbid"))
class Inner(TypedDict):
    n: Doubled


@dataclasses.dataclass
class Plain:
    name: str


@with_config(ConfigDict(extra="forbid", str_strip_whitespace=True))
@dataclasses.dataclass
class Outer:
    numbers: list[Doubled]
    maybe: Doubled | None
    either: dict[str, Doubled | str]
    inner: Inner
    plain: Plain


def test_a_configured_class_runs_each_validator_once_and_passes_its_config_on():
    value = {
        "numbers": [1],
        "maybe": 2,
        "either": {"a": 3, "b": "x"},
        "inner": {"n": 4},
        "plain": {"name": " ann "},
    }
    assert received(Outer, value) == Outer([2], 4, {"a": 6, "b": "x"}, {"n": 8}, Plain("ann"))
    with pytest.raises(errors.InvalidArgumentsError, match="typo"):
        received(Outer, value | {"plain": {"name": "ann", "typo": 1}})


def test_a_validator_of_bytes_inside_a_models_field_runs_once():
    class Parts(BaseModel):
        parts: list[Annotated[bytes, AfterValidator(lambda data: data + b"!")]]

    assert received(Parts, {"parts": ["aGk="]}).parts == [b"hi!"]


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (SkipValidation[int], "x"),
        (Annotated[int, SkipValidation], "x"),
        (list[SkipValidation[int]], [1, "x"]),
        (list[OnErrorOmit[int]], [1, "x", None, 2]),
        (list[OnErrorOmit[Annotated[int, Field(gt=1)]]], [1, 2]),
        (list[OnErrorOmit[Annotated[int, AfterValidator(lambda n: int("1" * n))]]], [0, 2]),
        (list[OnErrorOmit[create_model("Item", n=(int, ...))]], [{"n": 1}, {}]),
        (dict[str, OnErrorOmit[int]], {"a": 1, "b": "x"}),
    ],
)
def test_markers_that_excuse_a_wrong_value(hint, value) -> None:
    @tool
    def f(x: hint) -> str:
        return repr(x)

    with Harness(f) as tools:
        assert tools.call("f", x=value) == repr(TypeAdapter(hint).validate_python(value))


class Masked:
    @classmethod
    def __get_pydantic_core_schema__(cls, source, handler):
        mask = core_schema.plain_serializer_function_ser_schema(lambda _: "***")
        return core_schema.no_info_after_validator_function(
            str.upper, handler(source), serialization=mask
        )


class Parsed:
    @classmethod
    def __get_pydantic_core_schema__(cls, source, _handler):
        return core_schema.no_info_plain_validator_function(
            lambda text: source(*text.split(":")),
            serialization=core_schema.to_string_ser_schema(),
        )


@pytest.mark.parametrize(
    "hint",
    [
        Annotated[str, Masked],
        Annotated[str, Masked()],
        Annotated[Path, Parsed],
        Annotated[slice, Parsed],
        Annotated[slice, Parsed()],
    ],
)
def test_marker_with_a_core_schema_validates_and_serializes(hint) -> None:
    got = []

    @tool
    def f(x: hint) -> hint:
        got.append(x)
        return x

    adapter = TypeAdapter(hint)
    expected = adapter.validate_python("a:b")
    with Harness(f, declared=True) as tools:
        assert tools.call("f", x="a:b") == adapter.dump_python(expected, mode="json")
    assert got == [expected]


class Renaming(BaseModel):
    @model_validator(mode="before")
    @classmethod
    def rename(cls, value):
        return {key.lower(): item for key, item in value.items()}


Now = create_model("Now", __base__=Renaming, text=(str, ...))
Later = create_model("Later", __base__=Now, at=(str, ""))
END = "2024-12-31T23:59:59.9999999Z"


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Now | Later, {"text": "a"}),
        (Now | Later, {"text": "a", "at": "noon"}),
        (Now | create_model("Old", TEXT=(str, ...)), {"TEXT": "a"}),
        (list[dt.datetime] | list[Any], [END, []]),
        (dt.datetime, END),
        (dt.datetime | str, END),
        (dict[str, list[dt.time | None]], {"a": ["23:59:59.999999999", None]}),
        (tuple[dt.datetime, str], [END, END]),
    ],
)
def test_unions_and_fine_times_lose_nothing(hint, value) -> None:
    assert received(hint, value) == TypeAdapter(hint).validate_python(value)


@pytest.mark.parametrize("by_alias", [False, True])
def test_an_own_model_dump_keeps_masks_and_declared_fields(by_alias) -> None:
    class Card(BaseModel):
        number: Annotated[str, PlainSerializer(lambda n: n[-1], when_used="json")]
        note: str | None = None

    class StoredCard(Card):
        pin: int

    class Wallet(BaseModel):
        cards: list[Card] = Field(serialization_alias="all")
        hidden: int = 1

        def model_dump(self, **_):
            dump = super().model_dump(exclude={"hidden"}, exclude_none=True, by_alias=by_alias)
            return dump | {"added": 1}

    class StoredWallet(Wallet):
        cards: list[StoredCard] = Field(serialization_alias="all")

    value = StoredWallet(cards=[StoredCard(number="1234", pin=7)])
    assert sent(Wallet, value) == {"all" if by_alias else "cards": [{"number": "4"}], "added": 1}


def test_rows_that_pydantic_reads_by_an_alias_are_input(caplog) -> None:
    class Profile(BaseModel):
        email: str | None = Field(None, validation_alias="public_email")

    class Card(BaseModel):
        raw: str = Field(validation_alias="number", exclude=True)

        @computed_field
        def number(self) -> str:
            return self.raw[-1]

    assert sent(Profile, {"email": "a", "public_email": "b"}) == {"email": "b"}
    assert sent(Card, {"number": "1234"}) == {"number": "4"}
    assert not caplog.records


def test_a_bound_in_the_metadata_of_a_field_is_refused() -> None:
    @dataclasses.dataclass
    class Order:
        count: int = dataclasses.field(default=1, metadata={"ge": 1})

    with pytest.raises(DefinitionError, match="ge in its metadata"):
        signature_of(Order)


def test_an_own_model_dump_may_sort_a_list_and_have_numbers_as_keys() -> None:
    class Card(BaseModel):
        number: Annotated[str, PlainSerializer(lambda n: n[-1], when_used="json")]
        note: str | None = None

    class Wallet(BaseModel):
        listed: list[Card]
        by_id: dict[int, Card]

        def model_dump(self, **_):
            dump = super().model_dump(exclude_none=True)
            return dump | {"listed": dump["listed"][:0:-1]}

    cards = [Card(number=f"41{n}") for n in range(3)]
    assert sent(Wallet, Wallet(listed=cards, by_id={7: cards[0]})) == {
        "listed": [{"number": "2"}, {"number": "1"}],
        "by_id": {"7": {"number": "0"}},
    }


@pytest.mark.parametrize("left_out", [{"broken"}, set()])
def test_an_own_model_dump_beside_a_serializer_that_raises(left_out) -> None:
    class Card(BaseModel):
        number: Annotated[str, PlainSerializer(lambda n: n[-1], when_used="json")]
        broken: Annotated[int, PlainSerializer(lambda n: 1 / n, when_used="json")] = 0

        def model_dump(self, **_):
            return super().model_dump(exclude=left_out)

    if left_out:
        assert sent(Card, Card(number="1234")) == {"number": "4"}
        return
    with pytest.raises(errors.InvalidResultError, match="ZeroDivisionError"):
        sent(Card, Card(number="1234"))


def test_an_ignored_constraint_shows_at_the_default_log_level(caplog) -> None:
    @tool
    def f(text: Annotated[str, Field(coerce_numbers_to_str=True)]):
        return text

    Harness(f).close()
    assert [r.levelname for r in caplog.records if "is ignored" in r.message] == ["ERROR"]


@pytest.mark.parametrize("key", [str, "***{}".format])
def test_an_own_model_dump_beside_a_serializer_that_sorts_or_masks_keys(key) -> None:
    def in_order(scores):
        return {key(n): scores[n] for n in sorted(scores)}

    class Scores(BaseModel):
        by_id: Annotated[dict[int, str], PlainSerializer(in_order, when_used="json")]

        def model_dump(self, **_):
            return super().model_dump(exclude_none=True)

    assert sent(Scores, Scores(by_id={2: "b", 1: "a"})) == {"by_id": {key(1): "a", key(2): "b"}}


def test_a_validator_that_changes_the_case_of_keys_counts_in_a_union() -> None:
    class Lowered(BaseModel):
        sent_at: str = ""

        @model_validator(mode="before")
        @classmethod
        def lower(cls, data):
            return {key.lower(): value for key, value in data.items()}

    class Other(BaseModel):
        TZ: str = ""

    @tool
    def f(x: Lowered | Other):
        return x.model_dump()

    with Harness(f) as tools:
        assert tools.call("f", x={"SENT_AT": "now", "TZ": "UTC"}) == {"sent_at": "now"}

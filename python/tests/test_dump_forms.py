"""A model's rows give the JSON of its instance, for each kind of field and model."""

import datetime as dt
import re
import uuid
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace
from typing import Annotated, Any, NewType

import numpy as np
import pytest
from pydantic import (
    AliasPath,
    Base64Bytes,
    BaseModel,
    Field,
    HttpUrl,
    Json,
    PlainSerializer,
    SecretStr,
    computed_field,
    create_model,
    field_serializer,
    model_validator,
)
from pydantic_core import core_schema

from snakepit import tool
from snakepit.testing import Harness
from test_union_rows import sent

Money = Annotated[Decimal, PlainSerializer(float, when_used="json")]
Day = Annotated[dt.date, PlainSerializer(lambda d: f"{d:%d.%m.%Y}")]


class Inner(BaseModel):
    n: int


class Computed(BaseModel):
    @computed_field
    def one(self) -> int:
        return 1


class Validated(BaseModel):
    @model_validator(mode="after")
    def passes(self):
        return self


class Excluding(BaseModel):
    hidden: str = Field(exclude=True)


class Serializing(BaseModel):
    day: Day = dt.date(2020, 1, 2)


class Overriding(BaseModel):
    def model_dump(self, **options):
        return super().model_dump(**options)


class Cents:
    def __get_pydantic_core_schema__(self, *_):
        as_euros = core_schema.plain_serializer_function_ser_schema(lambda cents: cents / 100)
        return core_schema.float_schema(serialization=as_euros)


FIELDS = [
    (Any, {"a": 1}),
    (bool, 1),
    (uuid.UUID, "0" * 32),
    (dt.datetime, "2020-01-01 10:00:00"),
    (dt.timedelta, 60),
    (complex, 1j),
    (Path, "a//b"),
    (re.Pattern, "a"),
    (list[HttpUrl], ["http://A.example"]),
    (set[int], [1, 1]),
    (dict[str, float], {"a": Decimal("1.5")}),
    (list[Annotated[int, {"unit": "m"}]], [1]),
    (SecretStr, "secret"),
    (Base64Bytes, b"YWJjZA=="),
    (Json[Inner], '{"n": 1, "password": "secret"}'),
    (Json[list[int]] | None, "[1]"),
    (list[Json[list[dt.date]]], ['["2020-01-02"]']),
    (list[Inner], [{"n": 1, "password": "secret"}]),
    (list[Money], ["1.5"]),
    (Annotated[bool, PlainSerializer(int, when_used="json")], True),
    (Day, "2020-01-02"),
]


def assert_all_forms_alike(base, hint, raw):
    kind = create_model("Out", __base__=base, value=(hint, ...))
    row = {"value": raw, "hidden": "secret"}
    model = kind(**row)
    forms = {
        "instance": model,
        "row": row,
        "object": SimpleNamespace(**row),
    }

    @tool
    def give(form: str) -> kind:
        return forms[form]

    with Harness(give, declared=True) as tools:
        got = {form: repr(sorted(tools.call("give", form=form).items())) for form in forms}
    assert got == dict.fromkeys(forms, got["instance"])


@pytest.mark.parametrize(
    "base", [BaseModel, Computed, Validated, Excluding, Serializing, Overriding]
)
@pytest.mark.parametrize(("hint", "raw"), FIELDS)
@pytest.mark.slow
def test_each_form_gives_the_json_of_the_instance(base, hint, raw) -> None:
    assert_all_forms_alike(base, hint, raw)


@pytest.mark.filterwarnings("ignore:.*json_encoders")
@pytest.mark.parametrize("base", [BaseModel, Computed])
def test_the_config_for_json_counts_once(base) -> None:
    class Out(
        base, json_encoders={dt.date: lambda d: f"{d:%d.%m.%Y}"}, ser_json_bytes="base64"
    ): ...

    assert_all_forms_alike(Out, dt.date, "2020-01-02")
    assert_all_forms_alike(Out, bytes, b"ab")


@pytest.mark.parametrize("base", [BaseModel, Overriding])
def test_the_serializer_of_a_custom_type_runs_once(base) -> None:
    kind = create_model("Out", __base__=base, price=(Annotated[float, Cents()], ...))
    assert sent(kind, kind(price=1250)) == sent(kind, {"price": 1250}) == {"price": 12.5}


@pytest.mark.parametrize("base", [BaseModel, Computed])
@pytest.mark.parametrize("row", [dict, SimpleNamespace])
def test_a_big_integer_of_numpy_is_not_rounded(base, row) -> None:
    big = 2**60 + 1
    hints = {"id": NewType("Id", int), "ids": list[int], "hits": list[Inner], "name": str}
    kind = create_model("Out", __base__=base, **{n: (hint, ...) for n, hint in hints.items()})
    value = row(
        id=np.int64(big), ids=np.array([-big]), hits=[row(n=np.uint64(big))], name="a", one=1
    )
    got = sent(kind, value)
    assert (got["id"], list(got["ids"]), got["hits"]) == (big, [-big], [{"n": big}])


def test_undeclared_fields_are_not_searched_for_integers() -> None:
    class Proxy:
        __slots__ = ()

        def __getattr__(self, name):
            raise RuntimeError(name)

    assert sent(Inner, {"raw": Proxy(), "n": np.int64(2**60 + 1)}) == {"n": 2**60 + 1}


def test_an_array_of_objects_gets_the_forms_of_its_hint() -> None:
    assert sent(list[list[int | None]], np.array([[1, np.nan]], dtype=object)) == [[1, None]]
    assert repr(sent(list[float], np.array([Decimal("1.5")]))) == "[1.5]"


STATES = {"A": "Active"}


class Stored(BaseModel):
    email: str = "private"
    public_email: str = "public"
    inner: Inner = Inner(n=1)
    token: str = Field("secret", exclude=True)


def test_another_model_is_read_by_aliases() -> None:
    class Out(BaseModel):
        email: str = Field(validation_alias="public_email")
        n: int = Field(0, validation_alias=AliasPath("inner", "n"))
        key: str | None = Field(None, validation_alias="token")

    assert sent(Out, Stored()) == {"email": "public", "n": 1, "key": None}


def test_a_validator_sees_all_of_another_model() -> None:
    class Out(BaseModel):
        email: str
        token: str | None = None

        @model_validator(mode="before")
        @classmethod
        def hide(cls, row):
            return dict(row) | {"email": row.public_email}

    assert sent(Out, Stored()) == {"email": "public", "token": None}


@pytest.mark.parametrize("extra", ["ignore", "allow", "forbid"])
def test_a_validator_masks_another_model(extra) -> None:
    class Out(BaseModel, extra=extra):
        email: str

        @model_validator(mode="before")
        @classmethod
        def hide(cls, row):
            return {"email": "***"} if isinstance(row, Stored) else row

    assert sent(Out, Stored()) == {"email": "***"}


def test_a_label_does_not_defeat_a_mask_that_another_field_turns_on() -> None:
    class Out(BaseModel):
        state: str
        private: bool = False

        @field_serializer("state")
        def hide(self, state):
            return "***" if self.private else STATES.get(state, state)

    assert sent(Out, {"state": "Active", "private": True})["state"] == "***"


def test_a_list_of_times_has_not_been_through_its_serializer_for_json(caplog) -> None:
    short = Annotated[dt.datetime, PlainSerializer(lambda t: f"{t:%d.%m}", when_used="json")]
    kind = create_model("Out", times=(list[short], ...))
    row = {"times": [dt.datetime(2020, 1, 2, tzinfo=dt.UTC)]}
    assert (sent(kind, row), caplog.text) == ({"times": ["02.01"]}, "")


@pytest.mark.parametrize("extra", ["ignore", "forbid"])
def test_a_mask_may_depend_on_a_hidden_field_of_another_model(extra) -> None:
    class Out(BaseModel, extra=extra):
        email: str

        @model_validator(mode="wrap")
        @classmethod
        def hide(cls, row, handler):
            return handler({"email": "***"} if isinstance(row, Stored) and row.token else row)

    assert sent(Out, Stored()) == {"email": "***"}


def test_a_big_integer_behind_a_proxy_is_exact() -> None:
    class Proxy:
        def __getattr__(self, name):
            return getattr(SimpleNamespace(n=np.int64(2**60 + 1), parts=[self]), name)

    class Out(Inner):
        parts: list[Inner]

    assert sent(Out, Proxy()) == {"n": 2**60 + 1, "parts": [{"n": 2**60 + 1}]}


class Account(BaseModel):
    n: int = 1
    owner: Inner = Inner(n=7)
    visibility: str = Field("private", exclude=True)
    cents: Annotated[int, PlainSerializer(lambda cents: cents / 100)] = 1500

    @property
    def is_private(self):
        return self.visibility == "private"


def test_a_validator_gets_the_fields_that_it_names_as_they_are() -> None:
    class Out(BaseModel):
        dollars: float
        hidden: bool

        @model_validator(mode="before")
        @classmethod
        def derive(cls, row):
            return {"dollars": row.cents / 100, "hidden": hasattr(row, "visibility")}

    assert sent(Out, Account()) == {"dollars": 15.0, "hidden": True}


def test_a_property_reads_a_hidden_field_beside_a_validator() -> None:
    class Out(Inner):
        is_private: bool = False

        @model_validator(mode="before")
        @classmethod
        def passes(cls, row):
            return row

    assert sent(Out, Account()) == {"n": 1, "is_private": True}


def test_a_path_does_not_take_the_alias_of_another_field() -> None:
    class Out(BaseModel):
        own: int = Field(validation_alias="n")
        n: int = Field(validation_alias=AliasPath("owner", "n"))

    assert sent(Out, Account()) == {"own": 1, "n": 7}


def extended(model):
    return model.model_dump() | {"debug": 1}


def sent_extended(model, hint):
    @tool
    def give() -> hint:
        return extended(model)

    with Harness(give, declared=True) as tools:
        return tools.call("give")


KEPT_DUMPS = []

"""A model's row and its dumps give the JSON of its instance, for each kind of field and model."""

import datetime as dt
import hashlib
import html
import re
import uuid
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace
from typing import Annotated, Any, Literal, NewType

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

from snakepit import errors, tool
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
        "dump": model.model_dump(),
        "json": model.model_dump(mode="json"),
        "changed": model.model_dump() | {"value": raw},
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
def test_the_serializer_of_a_custom_type_does_not_run_twice(base, caplog) -> None:
    kind = create_model("Out", __base__=base, price=(Annotated[float, Cents()], ...))
    assert sent(kind, kind(price=1250).model_dump()) == {"price": 12.5}
    assert "'price' is sent as it is" in caplog.text
    with pytest.raises(errors.InvalidResultError, match="price"):
        sent(kind, {"price": 12.5}, check_results=True)


@pytest.mark.parametrize("base", [BaseModel, Computed])
@pytest.mark.parametrize("row", [dict, SimpleNamespace])
@pytest.mark.parametrize("name", ["valid", None])
def test_a_big_integer_of_numpy_is_not_rounded(base, row, name) -> None:
    big = 2**60 + 1
    hints = {"id": NewType("Id", int), "ids": list[int], "hits": list[Inner], "name": str}
    kind = create_model("Out", __base__=base, **{n: (hint, ...) for n, hint in hints.items()})
    value = row(
        id=np.int64(big), ids=np.array([-big]), hits=[row(n=np.uint64(big))], name=name, one=1
    )
    got = sent(kind, value)
    assert (got["id"], list(got["ids"]), got["hits"]) == (big, [-big], [{"n": big}])


def test_a_value_for_which_a_mask_raises_is_reported(caplog) -> None:
    class Person(BaseModel):
        born: Annotated[dt.date, PlainSerializer(lambda day: str(day.year))]

    sent(Person, {"born": "1990-05-06 10:00:00"})
    assert "'born' is sent as it is" in caplog.text


def test_a_record_in_the_place_of_a_text_is_reported(caplog) -> None:
    class Post(BaseModel):
        owner: str

    assert sent(Post, {"owner": Inner(n=1)}) == {"owner": {"n": 1}}
    assert "Inner in the place of `Post.owner`" in caplog.text
    assert sent(list[str], [Inner(n=1)]) == [{"n": 1}]
    assert "Inner in the place of `array`" in caplog.text


def test_a_wrong_value_beside_a_serializer_skips_no_mask() -> None:
    class Masking(Serializing):
        password: str

        @model_validator(mode="after")
        def mask(self):
            self.password = "*" * 3
            return self

    class Omitting(Serializing):
        password: str

        def model_dump(self, **options):
            return super().model_dump(**options, exclude={"password"})

    row = {"day": "", "password": "secret"}
    assert sent(Masking, row) == {"day": "", "password": "***"}
    assert sent(Omitting, row) == {"day": ""}


def test_undeclared_fields_are_not_searched_for_integers() -> None:
    class Proxy:
        __slots__ = ()

        def __getattr__(self, name):
            raise RuntimeError(name)

    assert sent(Inner, {"raw": Proxy(), "n": np.int64(2**60 + 1)}) == {"n": 2**60 + 1}


@pytest.mark.parametrize(
    ("dump", "is_stale"), [({"count": 2}, False), ({"count": 0, "one": 9}, True)]
)
def test_a_computed_field_is_checked_only_against_given_fields(dump, is_stale, caplog) -> None:
    class Out(Computed):
        tags: list[str] = []

        @computed_field
        def count(self) -> int:
            return len(self.tags)

    sent(Out, {"one": 1} | dump)
    assert ("computes another value" in caplog.text) == is_stale


def test_an_array_of_objects_gets_the_forms_of_its_hint() -> None:
    assert sent(list[list[int | None]], np.array([[1, np.nan]], dtype=object)) == [[1, None]]
    assert repr(sent(list[float], np.array([Decimal("1.5")]))) == "[1.5]"


STATES = {"A": "Active"}


@pytest.mark.parametrize(
    ("hint", "serializer", "value"),
    [
        (bool, lambda v: "enabled" if v else "disabled", False),
        (float, lambda v: "yes" if v else "no", 0),
        (SecretStr, lambda v: "yes" if v else "no", ""),
        (str, lambda v: "set" if v else "unset", ""),
        (dt.date | None, lambda v: v is not None, None),
        (str, lambda v: STATES.get(v, "unknown"), "A"),
    ],
)
def test_a_label_in_a_dump_stays(hint, serializer, value) -> None:
    kind = create_model("Out", value=(Annotated[hint, PlainSerializer(serializer)], ...))
    assert sent(kind, kind(value=value).model_dump()) == {"value": serializer(value)}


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


@pytest.mark.parametrize("read", [getattr, lambda row, key: row[key]])
def test_a_validator_sees_all_of_another_model(read) -> None:
    class Out(BaseModel):
        email: str
        token: str | None = None

        @model_validator(mode="before")
        @classmethod
        def hide(cls, row):
            return dict(row) | {"email": read(row, "public_email")}

    assert sent(Out, Stored()) == {"email": "public", "token": None}


@pytest.mark.parametrize("written_for", [dict, Stored])
@pytest.mark.parametrize("extra", ["ignore", "allow", "forbid"])
def test_a_validator_masks_another_model_and_gets_nothing_hidden(written_for, extra) -> None:
    seen = []

    class Out(BaseModel, extra=extra):
        email: str

        @model_validator(mode="before")
        @classmethod
        def hide(cls, row):
            seen.append(dict(row))
            return {"email": "***"} if isinstance(row, written_for) else row

    assert sent(Out, Stored()) == {"email": "***"}
    assert seen
    assert "secret" not in str(seen)


def test_a_label_does_not_defeat_a_mask_that_another_field_turns_on() -> None:
    class Out(BaseModel):
        state: str
        private: bool = False

        @field_serializer("state")
        def hide(self, state):
            return "***" if self.private else STATES.get(state, state)

    assert sent(Out, {"state": "Active", "private": True})["state"] == "***"


def test_code_of_the_whole_model_does_not_change_its_dump() -> None:
    class Deriving(Serializing):
        holiday: bool = False

        @model_validator(mode="after")
        def derive(self):
            self.holiday = self.day == dt.date(2020, 1, 2)
            return self

    class Scaling(Inner):
        def model_dump(self):
            return {"n": self.n * 100}

    for model in Deriving(), Scaling(n=1):
        assert sent(type(model), model.model_dump()) == model.model_dump()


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


@pytest.mark.parametrize("account", [None, Stored()])
def test_a_path_gives_neither_a_hidden_field_nor_its_namesake(account) -> None:
    class User(BaseModel):
        account: Stored | None
        token: str = Field("private")

    class Out(BaseModel):
        account: Stored | None
        token: str | None = Field(None, validation_alias=AliasPath("account", "token"))

    assert sent(Out, User(account=account))["token"] is None


@pytest.mark.parametrize(
    ("base", "hint", "value"),
    [
        (BaseModel, Day, "2020-01-02"),
        (Validated, Day, "2020-01-02"),
        (BaseModel, Annotated[int, PlainSerializer(lambda cents: cents / 100)], 1250),
        (Computed, Annotated[float, PlainSerializer(lambda cents: cents / 100)], 1250),
    ],
)
def test_a_dump_with_a_further_key_is_serialized_once(base, hint, value) -> None:
    kind = create_model("Out", __base__=base, value=(hint, ...))
    dump = kind(value=value).model_dump()
    assert sent(kind, dump | {"debug": 1}) == dump


def test_an_override_may_read_a_serialized_field_of_its_dump(caplog) -> None:
    class Out(Serializing):
        def model_dump(self):
            dump = super().model_dump()
            return dump | {"day": dump["day"].strip()}

    assert sent(Out, Out().model_dump()) == {"day": "02.01.2020"}
    assert "without another run" in caplog.text


@pytest.mark.parametrize("hint", [Json, Json[Any], Json[str]])
def test_a_text_that_json_has_parsed_stays(hint) -> None:
    kind = create_model("Out", __base__=Validated, value=(hint, ...))
    assert sent(kind, kind(value='"hi"').model_dump()) == {"value": "hi"}


@pytest.mark.parametrize("hint", [bytes, dict, dict[str, int], list[int], Literal[0, 1]])
def test_the_label_of_an_empty_value_stays(hint) -> None:
    labelled = Annotated[hint, PlainSerializer(lambda v: "yes" if v else "no")]
    assert sent(create_model("Out", value=(labelled, ...)), {"value": "no"}) == {"value": "no"}


def test_a_text_that_is_derived_from_a_serialized_field_is_no_mask(caplog) -> None:
    class Out(Serializing, Computed):
        title: str = ""
        email: str = "***"

        @model_validator(mode="after")
        def derive(self):
            self.title = f"due {self.day}"
            self.email = "***"
            return self

    assert sent(Out, Out().model_dump() | {"email": "a@b"}) == Out().model_dump()
    assert "'title' is sent as it is" in caplog.text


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


def test_a_base_dump_with_an_id_gets_the_defaults_and_an_own_dump_none() -> None:
    class In(Inner, Computed):
        pass

    class Out(In):
        id: int
        status: str = "new"

    dump, whole = In(n=1).model_dump(), Out(n=1, id=2)
    assert sent(Out, {**dump, "id": 2}) == sent(Out, {"id": 2, **dump}) == whole.model_dump()
    assert "status" not in sent(Out, whole.model_dump(exclude={"status"}))


def test_a_stale_computed_field_is_reported_beside_an_excluded_one(caplog) -> None:
    class Out(Inner, Computed):
        note: str = Field("", exclude=True)

    assert sent(Out, {"n": 1, "one": 2}) == {"n": 1, "one": 2}
    assert "computes another value" in caplog.text


@pytest.mark.parametrize("text", ["b", "B"])
def test_an_instance_that_revalidation_would_change_is_reported(text, caplog) -> None:
    class Out(BaseModel, revalidate_instances="always", str_to_lower=True):
        text: str

    assert sent(list[Out], [Out.model_construct(text=text)]) == [{"text": text}]
    assert ("revalidate_instances" in caplog.text) == (text == "B")


def extended(model):
    return model.model_dump() | {"debug": 1}


def sent_extended(model, hint):
    @tool
    def give() -> hint:
        return extended(model)

    with Harness(give, declared=True) as tools:
        return tools.call("give")


@pytest.mark.parametrize(
    ("hint", "serialize", "value"),
    [
        (int, lambda cents: cents / 100, 1500),
        (float, lambda cents: cents / 100, 1250.0),
        (list[int], lambda prices: [cents / 100 for cents in prices], [1500]),
        (str, lambda path: f"https://cdn/{path}", "a.png"),
        (str, lambda text: html.escape(text, quote=False), "a <b> & c"),
    ],
)
def test_a_valid_dump_with_a_further_key_is_told_from_a_row(hint, serialize, value, caplog) -> None:
    kind = create_model("Out", value=(Annotated[hint, PlainSerializer(serialize)], ...))
    dump = kind(value=value).model_dump()
    assert (sent(kind, {"value": value, "hidden": 1}), caplog.text) == (dump, "")
    assert sent_extended(kind(value=value), kind) == dump
    assert "'value' is sent as it is" in caplog.text


def test_a_secret_that_looks_like_its_digest_is_hashed_and_logged(caplog) -> None:
    def digest(text):
        return hashlib.sha256(text.encode()).hexdigest()

    kind = create_model("Out", key=(Annotated[str, PlainSerializer(digest)], ...))
    assert sent_extended(create_model("Row", key=(str, "ab" * 32))(), kind) == {
        "key": digest("ab" * 32)
    }
    assert "looks like a digest" in caplog.text


@pytest.mark.parametrize("base", [BaseModel, Validated])
def test_a_text_that_json_would_parse_again_stays_in_a_dump(base, caplog) -> None:
    kind = create_model("Out", __base__=base, value=(Json[Any], ...))
    assert (sent(kind, {"value": "12"}), caplog.text) == ({"value": 12}, "")

    @tool
    def give() -> kind:
        return kind(value='"12"').model_dump()

    with Harness(give, declared=True) as tools:
        assert tools.call("give") == {"value": "12"}
    assert "'value' is sent as it is" in caplog.text


def test_a_validator_that_copies_its_input_sends_no_hidden_field() -> None:
    class User(BaseModel):
        password: str = Field("secret", exclude=True)
        name: str = "ann"

    class Out(BaseModel, extra="allow"):
        name: str
        protected: bool

        @model_validator(mode="before")
        @classmethod
        def derive(cls, user):
            return dict(user) | {"protected": bool(user.password)}

    assert sent(Out, User()) == {"name": "ann", "protected": True}


KEPT_DUMPS = []


def test_a_kept_dump_is_one_and_a_row_beside_a_dumped_argument_is_not() -> None:
    kind = create_model("Out", price=(Annotated[float, PlainSerializer(lambda c: c / 100)], ...))
    KEPT_DUMPS.append(kind(price=1250).model_dump())

    @tool
    def kept(query: Inner) -> kind:
        return KEPT_DUMPS.pop() | {"n": query.n}

    @tool
    def row(query: Annotated[Inner | None, "a filter"]) -> kind:
        return {"price": 1250.0, "n": [query.model_dump().get(key) for key in "n"]}

    @tool
    def rebound(query: Inner) -> kind:
        query = kind(price=1250)
        return query.model_dump() | {"n": 1}

    def render(query):
        return query.model_dump() | {"n": 1}

    @tool
    def helped(query: Inner) -> kind:
        return render(kind(price=1250 * query.n))

    for function in (kept, row, rebound, helped):
        with Harness(function, declared=True) as tools:
            assert tools.call(function.__name__, query={"n": 1}) == {"price": 12.5}

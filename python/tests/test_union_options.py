"""A union's value is sent by its own option or not at all: no field is lost, and none leaks."""

import ipaddress
from typing import Annotated, Any, Literal

import pydantic
import pytest
from pydantic import AfterValidator, BaseModel, Field, Secret, SecretStr, create_model
from typing_extensions import TypeAliasType, TypedDict

from snakepit import errors
from test_results import ANN, ROW, UserInDB, UserOut, result
from test_undeclared import Admin, Other, Public


def sent_in_field(hint, value, *, assigned=False):
    holder = create_model("Holder", item=(hint, ...))
    make = holder.model_construct if assigned else holder
    return result(holder, make(item=value), declared=True)["item"]


class Brief(TypedDict):
    name: str


class Scored(UserOut):
    score: float = 0  # pydantic's serializer takes neither default as exact
    note: str = None


class ScoredInDB(Scored):
    password_hash: str


class Safe(UserInDB):
    password_hash: str = Field(exclude=True)
    score: float = 0


SCORED = {"name": "ann", "score": 0, "note": None}


@pytest.mark.parametrize("value", [Scored(**ANN), ScoredInDB(**ROW)], ids=repr)
@pytest.mark.parametrize(("first", "second"), [(UserOut, Scored), (Scored, UserOut)])
def test_instance_goes_to_the_option_of_its_nearest_class(first, second, value):
    assert sent_in_field(first | second, value) == SCORED
    assert sent_in_field(first | second, UserOut(**ANN)) == ANN
    assert sent_in_field(list[first] | list[second], [value], assigned=True) == [SCORED]


def test_base_class_of_another_option_sends_no_excluded_field():
    value = Safe(**ROW)
    assert sent_in_field(UserInDB | Safe, value) == {"name": "ann", "score": 0}


def test_option_that_a_tag_chooses_takes_another_options_subclass():
    users = Annotated[list[UserOut], pydantic.Tag("users")]
    scores = Annotated[list[Scored], pydantic.Tag("scores")]
    hint = Annotated[users | scores, pydantic.Discriminator(lambda _: "users")]
    assert sent_in_field(hint, [ScoredInDB(**ROW)]) == [ANN]


@pytest.mark.parametrize(
    ("convert", "text", "want"),
    [(ipaddress.ip_address, "192.0.2.1", "192.0.2.1"), (SecretStr, "secret", "**********")],
)
def test_option_takes_an_object_that_is_sent_as_a_text(convert, text, want):
    class Item(Brief):
        id: Annotated[str, AfterValidator(convert)]

    assert sent_in_field(Item | Brief, ANN | {"id": text}) == ANN | {"id": want}


def test_tag_with_a_validator_takes_no_other_tags_row():
    class Lowered(Brief):
        kind: Annotated[Literal["admin"], AfterValidator(str.lower)]
        mail: str

    row = ANN | {"kind": "public", "mail": "secret"}
    assert "mail" not in sent_in_field(Public | Lowered, row, assigned=True)


@pytest.mark.parametrize("wrap", [False, True])
def test_plain_map_sends_no_key_that_a_typed_dict_hides(wrap):
    class Item(Brief):
        password_hash: Annotated[str, Field(exclude=True)]
        id: Annotated[str, AfterValidator(int)]

    def sent(row):
        if wrap:
            return sent_in_field(list[Item] | list[dict[str, Any]], [row], assigned=True)[0]
        return sent_in_field(Item | dict[str, Any], row, assigned=True)

    assert sent(ROW | {"id": 7}) == ANN | {"id": 7}
    assert sent({"size": 1}) == {"size": 1}


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Secret[str], "secret"),
        (SecretStr | int, "secret"),
        (Secret[str] | UserOut, "secret"),
        (list[SecretStr] | int, ["secret"]),
    ],
    ids=str,
)
def test_plain_value_in_the_place_of_a_secret_is_masked(hint, value):
    assert sent_in_field(hint, value, assigned=True) in ("**********", ["**********"])


def test_secret_behind_a_tag_or_a_reference_is_masked():
    class Login(BaseModel):
        kind: Literal["login"] = "login"
        key: Secret[str]

    class Guest(BaseModel):
        kind: Literal["guest"] = "guest"

    tagged = Annotated[Login | Guest, Field(discriminator="kind")]
    key = TypeAliasType("key", SecretStr)
    masked = {"kind": "login", "key": "**********"}
    assert sent_in_field(tagged, Login(key="secret")) == masked
    assert sent_in_field(tagged, masked | {"key": "secret"}, assigned=True) == masked
    plain = Login.model_construct(key="secret")
    # pydantic refers to what it meets twice.
    for hint, value in [
        (tagged, plain),
        (tuple[tagged, Login | None], (plain, None)),
        (tuple[key | int, key | None], ("secret", None)),
    ]:
        assert "secret" not in str(sent_in_field(hint, value, assigned=True))


def test_other_options_beside_a_secret_keep_their_values():
    assert sent_in_field(Secret[str] | int, 5) == 5
    assert sent_in_field(SecretStr | str, "text", assigned=True) == "text"
    assert sent_in_field(int | SecretStr, "secret") == "**********"


def test_option_takes_what_its_validator_has_made():
    class Item(Brief):
        id: Annotated[str, AfterValidator(int)]

    holder = create_model("Holder", item=(Item | Brief, ...))
    value = holder(item={"id": "7", "name": "a"})
    assert result(holder, value, declared=True) == {"item": {"id": 7, "name": "a"}}


def test_assigned_value_that_fits_no_option_is_refused():
    holder = create_model("Holder", item=(Public | Admin, ...))
    row = {"kind": "guest", "name": "ann", "mail": "secret"}
    with pytest.raises(errors.InvalidResultError, match=r"\$\.item"):
        result(holder, holder.model_construct(item=row), declared=True)


def test_search_for_an_option_runs_no_validator_again():
    class Visit(BaseModel):
        count: int = 0
        note: str = None  # pydantic's serializer finds no option for this

        @pydantic.model_validator(mode="after")
        def counted(self):
            self.count += 1
            return self

    holder = create_model("Holder", item=(list[Other] | list[Visit], ...))
    value = holder(item=[{}])
    assert result(holder, value, declared=True) == {"item": [{"count": 1, "note": None}]}

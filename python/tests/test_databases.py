"""Results that come from SQLModel and SQLAlchemy."""

import pydantic
import pytest
from sqlalchemy import StaticPool
from sqlalchemy.orm import Query
from sqlmodel import Field, Session, SQLModel, create_engine, select

from snakepit import errors
from test_results import result, sent


class PublicHero(SQLModel):
    name: str


class Hero(PublicHero, table=True):
    id: int | None = Field(default=None, primary_key=True)


@pytest.fixture
def database():
    engine = create_engine(
        "sqlite://", connect_args={"check_same_thread": False}, poolclass=StaticPool
    )
    SQLModel.metadata.create_all(engine)
    with Session(engine) as session:
        yield session
    engine.dispose()


def committed(database):
    hero = Hero(name="Ann")
    database.add(hero)
    database.commit()
    return hero


def test_row_is_a_list_under_the_hint_of_a_tuple(database):
    committed(database)
    rows = database.exec(select(Hero.name, Hero.id)).all()
    assert sent(list[tuple[str, int]], rows) == [["Ann", 1]]
    joined = database.exec(select(Hero, Hero.id)).all()
    assert sent(list[tuple[PublicHero, int]], joined) == [[{"name": "Ann"}, 1]]


@pytest.mark.parametrize("hint", [Hero, PublicHero])
def test_fields_that_a_commit_has_dropped_are_loaded(database, hint):
    assert sent(hint, committed(database))["name"] == "Ann"


@pytest.mark.parametrize("knobs", [{}, {"check_results": False}, {"result_aliases": True}])
@pytest.mark.parametrize("declared", [False, True])
def test_row_whose_fields_cannot_be_loaded_fails_the_call(database, declared, knobs):
    page = pydantic.create_model("Page", rows=(list[Hero], ...))
    hero = committed(database)
    assert result(Hero, hero, declared=declared, **knobs)
    database.commit()
    whole = page.model_construct(rows=[hero])
    database.close()
    for hint, value in (Hero, hero), (page, whole), (object, {"a": [hero]}):
        with pytest.raises(errors.InvalidResultError, match="refresh"):
            result(hint, value, declared=declared, **knobs)


def test_field_that_a_flush_has_dropped_is_loaded(database):
    hero = committed(database)
    hero.name = Hero.name + "a"
    database.flush()
    assert sent(Hero, hero) == {"name": "Anna", "id": 1}


def test_row_with_a_name_twice_is_a_marker(database):
    row = database.connection().exec_driver_sql("select 1 as id, 2 as id").one()
    assert result(object, row, strict=False).why == "it has a name more than once"


def test_query_gives_its_rows_for_a_list(database):
    committed(database)
    assert sent(list[PublicHero], Query(Hero, database)) == [{"name": "Ann"}]
    assert sent(list[tuple[str, int]], Query([Hero.name, Hero.id], database)) == [["Ann", 1]]

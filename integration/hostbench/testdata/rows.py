"""Prints the time for a declared result of 1,000 dicts, to that of pydantic alone."""

import time
import timeit

import pydantic
import snakepit
from snakepit._adapter import collect
from snakepit._tools.results.result import DEFAULT_KNOBS
from snakepit._values.codec import MSGPACK

snakepit.edition(2)


class User(pydantic.BaseModel):
    id: int
    name: str
    email: str
    score: float

    @pydantic.field_validator("email")
    @classmethod
    def lower(cls, email):
        return email.lower()


ROWS = [{"id": i, "name": "Ann", "email": f"A{i}@example.com", "score": i / 3} for i in range(1000)]
USERS = pydantic.TypeAdapter(list[User])


@snakepit.tool
def users() -> list[User]:
    return ROWS


RESULT = collect(users).tools["users"].signature.result


def by_sdk():
    RESULT.encode(users(), MSGPACK, DEFAULT_KNOBS, strict=False, declared=True)


def by_pydantic():
    USERS.dump_json(USERS.validate_python(users()))


def time_of(work):
    return timeit.timeit(work, setup="import gc; gc.enable()", timer=time.process_time, number=5)


rounds = [(time_of(by_sdk), time_of(by_pydantic)) for _ in range(40)]
sdk, alone = map(min, zip(*rounds, strict=True))
print(sdk / alone)

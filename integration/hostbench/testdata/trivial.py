"""One tool three times: without a resource, and with a trivial one of each kind."""

from collections.abc import Iterator

from snakepit import resource, tool


class Transaction: ...


class Model: ...


@resource(scope="call")
def transaction() -> Iterator[Transaction]:
    yield Transaction()


@resource(key="tenant")
def model(tenant: str) -> Model:
    return Model()


@tool
def plain(tenant: str) -> int:
    return 1


@tool
def call(tenant: str, db: Transaction) -> int:
    return 1


@tool
def key(tenant: str, model: Model) -> int:
    return 1

"""Shapes that most services have: orders as models, vectors, plain dicts and a text."""

from datetime import UTC, datetime
from typing import Literal

from pydantic import BaseModel


class Line(BaseModel):
    sku: str
    count: int
    price: float


class Order(BaseModel):
    id: int
    customer: str
    placed: datetime
    state: Literal["open", "paid"]
    note: str | None = None
    lines: list[Line]


def new_order(n: int) -> Order:
    lines = [Line(sku=f"sku-{n}-{i}", count=i + 1, price=1.5 * i) for i in range(3)]
    placed = datetime(2026, 1, 2, 3, 4, tzinfo=UTC)
    return Order(id=n, customer=f"customer {n}", placed=placed, state="open", lines=lines)


ORDERS = [new_order(n) for n in range(1000)]
VECTORS = [[(i * 31 + j * 17) % 997 / 997 for j in range(384)] for i in range(32)]
ROWS = [{"id": n, "name": f"name {n}", "score": n / 7, "tags": ["a", "b"]} for n in range(1000)]


def one_model(order: Order) -> Order:
    return order


def models_in(orders: list[Order]) -> int:
    return len(orders)


def models_out(count: int) -> list[Order]:
    return ORDERS[:count]


def vectors_in(vectors: list[list[float]]) -> int:
    return len(vectors)


def vectors_out(texts: list[str]) -> list[list[float]]:
    return VECTORS[: len(texts)]


def dicts_out(count: int) -> list[dict]:
    return ROWS[:count]


def text(text: str) -> str:
    return text


CALLS = {
    one_model: {"order": ORDERS[0]},
    models_in: {"orders": ORDERS},
    models_out: {"count": 1000},
    vectors_in: {"vectors": VECTORS},
    vectors_out: {"texts": ["a short sentence to embed"] * 32},
    dicts_out: {"count": 1000},
    text: {"text": 'Grüße aus Köln, "zitiert".\n' * 4000},
}

"""Shapes of the kinds that public services have, as dataclasses, TypedDicts and tuples."""

import enum
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Literal, NamedTuple, NotRequired
from uuid import UUID

from filling import SENTENCE, START, identifier
from typing_extensions import TypedDict  # Before Python 3.12, pydantic refuses that of typing.

# GeoJSON: TypedDicts with 5,000 tuples, out.


class Polygon(TypedDict):
    type: Literal["Polygon"]
    coordinates: list[list[tuple[float, float]]]


class Feature(TypedDict):
    type: Literal["Feature"]
    geometry: Polygon
    properties: dict[str, str]


class FeatureCollection(TypedDict):
    type: Literal["FeatureCollection"]
    features: list[Feature]


def feature(n: int) -> Feature:
    ring = [
        (round(6.9 + n / 83 + i / 7919, 6), round(50.9 + i * i / 104729, 6)) for i in range(100)
    ]
    geometry = Polygon(type="Polygon", coordinates=[ring])
    return Feature(type="Feature", geometry=geometry, properties={"name": f"district {n}"})


FEATURES = [feature(n) for n in range(50)]


def geojson_out(count: int) -> FeatureCollection:
    return {"type": "FeatureCollection", "features": FEATURES[:count]}


# A ledger: 1,000 dataclasses of UUIDs, dates and decimals, out.


@dataclass
class Entry:
    id: UUID
    account: UUID
    booked: date
    amount: Decimal
    balance: Decimal
    memo: str


ENTRIES = [
    Entry(
        id=identifier(n),
        account=identifier(n % 12),
        booked=START.date() + timedelta(days=n // 10),
        amount=Decimal(n * 37 % 9000 - 4000).scaleb(-2),
        balance=Decimal(250000 + n * 113).scaleb(-2),
        memo=f"invoice {n}",
    )
    for n in range(1000)
]


def ledger_out(count: int) -> list[Entry]:
    return ENTRIES[:count]


# A time series: 2,000 named tuples with times in, and a dataclass out.


class Point(NamedTuple):
    at: datetime
    value: float


@dataclass
class Summary:
    metric: str
    count: int
    last: datetime


POINTS = [Point(START + timedelta(seconds=15 * n), n * 31 % 997 / 8 + 0.1) for n in range(2000)]


def series_in(metric: str, points: list[Point]) -> Summary:
    return Summary(metric, len(points), points[-1].at)


# A forecast: a few small dataclasses, out.


class Sky(enum.Enum):
    CLEAR = "clear"
    RAIN = "rain"


@dataclass(frozen=True, slots=True)
class Day:
    day: date
    sky: Sky
    low: float
    high: float
    sunrise: datetime
    rain_mm: float | None


@dataclass
class Forecast:
    position: tuple[float, float]
    zone: str
    days: list[Day]


DAYS = [
    Day(
        day=START.date() + timedelta(days=n),
        sky=Sky.RAIN if n % 2 else Sky.CLEAR,
        low=2.5 + n,
        high=9.25 + n,
        sunrise=START + timedelta(days=n, minutes=-2 * n),
        rain_mm=1.5 * n if n % 2 else None,
    )
    for n in range(7)
]


def forecast_out(latitude: float, longitude: float) -> Forecast:
    return Forecast((latitude, longitude), "Europe/Berlin", DAYS)


# A mail: small TypedDicts with optional keys, in and out.


class Mailbox(TypedDict):
    address: str
    name: NotRequired[str]


class Mail(TypedDict):
    sender: Mailbox
    to: list[Mailbox]
    subject: str
    text: str
    headers: dict[str, str]
    priority: NotRequired[Literal["low", "high"]]


class Receipt(TypedDict):
    id: str
    accepted: list[str]


MAIL = Mail(
    sender={"address": "shop@example.com", "name": "The shop"},
    to=[{"address": "ada@example.org", "name": "Ada"}, {"address": "bo@example.org"}],
    subject="Your order has left",
    text=SENTENCE * 5,
    headers={"Reply-To": "help@example.com"},
)


def mail(mail: Mail) -> Receipt:
    return {"id": "mail-1", "accepted": [mailbox["address"] for mailbox in mail["to"]]}


# A trace: 500 TypedDicts with a union of scalars, in.


class Attribute(TypedDict):
    key: str
    value: str | bool | int | float


class Span(TypedDict):
    trace_id: str
    span_id: str
    parent_id: str | None
    name: str
    kind: Literal["server", "client", "internal"]
    start_ns: int
    end_ns: int
    attributes: list[Attribute]


def span(n: int) -> Span:
    values = {"route": f"/orders/{n}", "status": 200, "cached": n % 2 == 0, "load": n / 512 + 0.001}
    return Span(
        trace_id=identifier(n // 10).hex,
        span_id=f"{n + 1:016x}",
        parent_id=f"{n:016x}" if n % 10 else None,
        name="GET /orders",
        kind="client" if n % 10 else "server",
        start_ns=1_772_353_800_000_000_000 + n * 1000,
        end_ns=1_772_353_800_000_450_000 + n * 1000,
        attributes=[{"key": key, "value": value} for key, value in values.items()],
    )


SPANS = [span(n) for n in range(500)]


def spans_in(spans: list[Span]) -> int:
    return len(spans)


# A shop's catalog: 200 nested dataclasses, there and back.


@dataclass
class Variant:
    sku: str
    price: Decimal
    stock: int
    options: dict[str, str]


@dataclass
class Product:
    id: int
    title: str
    status: Literal["draft", "active"]
    updated: datetime
    tags: list[str]
    variants: list[Variant]
    vendor: str | None = None


def product(n: int) -> Product:
    variants = [
        Variant(f"{n}-{size}", Decimal(1999 + n).scaleb(-2), n % 40, {"size": size})
        for size in "SML"
    ]
    return Product(
        n, f"Shirt {n}", "active", START + timedelta(minutes=n), ["cotton", "summer"], variants
    )


PRODUCTS = [product(n) for n in range(200)]


def catalog(products: list[Product]) -> list[Product]:
    return products


CALLS = {
    geojson_out: {"count": 50},
    ledger_out: {"count": 1000},
    # pydantic would write each point as an array, and Go's struct reads an object.
    series_in: {"metric": "load", "points": [point._asdict() for point in POINTS]},
    forecast_out: {"latitude": 50.94, "longitude": 6.96},
    mail: {"mail": MAIL},
    spans_in: {"spans": SPANS},
    catalog: {"products": PRODUCTS},
}

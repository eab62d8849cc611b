"""Shapes of the kinds that public services have, as pydantic's models."""

import enum
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Any, Literal
from uuid import UUID

from filling import SENTENCE, START, identifier
from pydantic import BaseModel, Field

# A payment: small models, there and back.


class PaymentStatus(enum.StrEnum):
    PENDING = "pending"
    CAPTURED = "captured"


class Address(BaseModel):
    street: str
    city: str
    postal_code: str
    country: str = Field(min_length=2, max_length=2)


class Card(BaseModel):
    brand: Literal["visa", "mastercard"]
    last_digits: str = Field(pattern=r"^\d{4}$")
    expires: date
    billing: Address


class Payment(BaseModel):
    id: UUID
    amount: Decimal = Field(gt=0)
    currency: str
    status: PaymentStatus
    created: datetime
    card: Card
    description: str | None = None
    metadata: dict[str, str] = {}


PAYMENT = Payment(
    id=identifier(0),
    amount=Decimal("149.90"),
    currency="EUR",
    status=PaymentStatus.PENDING,
    created=START,
    card=Card(
        brand="visa",
        last_digits="4242",
        expires=date(2029, 8, 31),
        billing=Address(street="Domplatz 1", city="Köln", postal_code="50667", country="DE"),
    ),
    metadata={"order": "A-1042", "channel": "web"},
)


def payment(payment: Payment) -> Payment:
    return payment.model_copy(update={"status": PaymentStatus.CAPTURED})


# A chat's completion: 40 messages with a tagged union in, and a small model out.


class TextPart(BaseModel):
    type: Literal["text"]
    text: str


class ImagePart(BaseModel):
    type: Literal["image"]
    url: str
    detail: Literal["low", "high"] = "low"


class CallPart(BaseModel):
    type: Literal["call"]
    name: str
    arguments: dict[str, Any]


class Message(BaseModel):
    role: Literal["system", "user", "assistant"]
    content: list[Annotated[TextPart | ImagePart | CallPart, Field(discriminator="type")]]


class Completion(BaseModel):
    model: str
    message: Message
    finish_reason: Literal["stop", "length"]
    input_tokens: int


def message(n: int) -> Message:
    text = TextPart(type="text", text=SENTENCE * (1 + n % 4))
    if n % 2 == 0:
        return Message(
            role="user", content=[text, ImagePart(type="image", url=f"https://example.com/{n}.png")]
        )
    call = CallPart(type="call", name="search", arguments={"query": f"export {n}", "limit": 5})
    return Message(role="assistant", content=[text, call])


MESSAGES = [message(n) for n in range(40)]


def chat(model: str, messages: list[Message], temperature: float) -> Completion:
    return Completion(
        model=model, message=messages[-1], finish_reason="stop", input_tokens=len(messages)
    )


# A page of a repository's issues: 100 models with nested users and enums, out.


class IssueState(enum.Enum):
    OPEN = "open"
    CLOSED = "closed"


class User(BaseModel):
    id: int
    login: str
    avatar_url: str
    is_admin: bool


class Label(BaseModel):
    name: str
    color: str
    description: str | None


class Issue(BaseModel):
    number: int
    title: str
    body: str
    state: IssueState
    author: User
    assignees: list[User]
    labels: list[Label]
    comments: int
    created_at: datetime
    closed_at: datetime | None


def user(n: int) -> User:
    return User(
        id=7000 + n,
        login=f"user-{n}",
        avatar_url=f"https://example.com/avatars/{n}",
        is_admin=n % 9 == 0,
    )


def issue(n: int) -> Issue:
    is_closed = n % 3 == 0
    return Issue(
        number=n,
        title=f"Export {n} is incomplete",
        body=SENTENCE * 6,
        state=IssueState.CLOSED if is_closed else IssueState.OPEN,
        author=user(n),
        assignees=[user(n + i) for i in range(n % 3)],
        labels=[Label(name=f"area-{i}", color="d73a4a", description=None) for i in range(n % 4)],
        comments=n % 17,
        created_at=START + timedelta(hours=n),
        closed_at=START + timedelta(days=n) if is_closed else None,
    )


ISSUES = [issue(n) for n in range(100)]


def issues_out(count: int) -> list[Issue]:
    return ISSUES[:count]


# A search: 50 models with free-form dicts, out.


class Hit(BaseModel):
    id: str
    score: float
    source: dict[str, Any]
    highlights: dict[str, list[str]]


class Hits(BaseModel):
    took_ms: int
    total: int
    hits: list[Hit]


def hit(n: int) -> Hit:
    source = {
        "title": f"Report {n}",
        "summary": SENTENCE * 2,
        "year": 2000 + n % 26,
        "is_public": n % 2 == 0,
        "editor": None,
        "tags": ["export", "csv", f"team-{n % 5}"],
        "place": {"city": "Köln", "position": {"lat": 50.94, "lon": 6.96}},
        "revisions": [{"number": i, "words": 900 + i * n} for i in range(3)],
    }
    return Hit(
        id=f"doc-{n}",
        score=9.5 - n / 7,
        source=source,
        highlights={"summary": ["The <em>export</em> stops"]},
    )


HITS = [hit(n) for n in range(50)]


def search_out(query: str, size: int) -> Hits:
    return Hits(took_ms=3, total=4096, hits=HITS[:size])


# A discussion: a recursive model with 121 comments, there and back.


class Comment(BaseModel):
    id: int
    author: str
    text: str
    votes: int
    posted: datetime
    replies: list["Comment"]


def comment(n: int, depth: int) -> Comment:
    replies = [comment(3 * n + i, depth - 1) for i in (1, 2, 3)] if depth else []
    posted = START + timedelta(minutes=n)
    return Comment(
        id=n,
        author=f"user-{n % 23}",
        text=SENTENCE,
        votes=n % 11 - 2,
        posted=posted,
        replies=replies,
    )


THREAD = comment(0, depth=4)


def thread(root: Comment) -> Comment:
    return root


CALLS = {
    payment: {"payment": PAYMENT},
    chat: {"model": "small", "messages": MESSAGES, "temperature": 0.7},
    issues_out: {"count": 100},
    search_out: {"query": "export", "size": 50},
    thread: {"root": THREAD},
}

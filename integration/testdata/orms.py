"""Tools that insert a row in their call's transaction, and then return, raise or hang."""

import asyncio
import os
import time
from collections.abc import AsyncIterator, Iterator
from urllib.parse import urlsplit

import django
import sqlalchemy as sa
from django import db as django_db
from django.conf import settings
from snakepit import resource, tool
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession, create_async_engine

ADDRESS = urlsplit(os.environ["SHOP_DATABASE"])
PLACE = f"{ADDRESS.netloc}{ADDRESS.path}"
settings.configure(
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "NAME": ADDRESS.path[1:],
            "USER": ADDRESS.username,
            "HOST": ADDRESS.hostname,
            "PORT": ADDRESS.port,
            "CONN_MAX_AGE": 60,
        }
    }
)
django.setup()


class DjangoItem(django_db.models.Model):
    id = django_db.models.IntegerField(primary_key=True)
    fate = django_db.models.TextField()

    class Meta:
        app_label = "shop"
        db_table = "item"


class Base(orm.DeclarativeBase): ...


class Item(Base):
    __tablename__ = "item"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    fate: orm.Mapped[str]


class Atomic: ...


@resource
def engine() -> Iterator[sa.Engine]:
    made = sa.create_engine(f"postgresql+psycopg://{PLACE}")
    yield made
    made.dispose()


@resource
async def async_engine() -> AsyncIterator[AsyncEngine]:
    made = create_async_engine(f"postgresql+asyncpg://{PLACE}")
    yield made
    await made.dispose()


@resource(scope="call")
def transaction(engine: sa.Engine) -> Iterator[orm.Session]:
    with orm.Session(engine) as db, db.begin():
        yield db


@resource(scope="call")
async def async_transaction(engine: AsyncEngine) -> AsyncIterator[AsyncSession]:
    async with AsyncSession(engine) as db, db.begin():
        yield db


@resource(scope="call")
def atomic() -> Iterator[Atomic]:
    try:
        with django_db.transaction.atomic():
            yield Atomic()
    finally:
        django_db.close_old_connections()


def meet(fate: str) -> None:
    if fate == "raise":
        raise ValueError(fate)
    if fate == "hang":
        time.sleep(60)


@tool
def plain(n: int, fate: str, db: orm.Session) -> None:
    db.add(Item(id=n, fate=fate))
    db.flush()
    meet(fate)


@tool
async def awaited(n: int, fate: str, db: AsyncSession) -> None:
    db.add(Item(id=n, fate=fate))
    await db.flush()
    if fate == "hang":
        await asyncio.sleep(60)
    meet(fate)


@tool
def with_django(n: int, fate: str, _atomic: Atomic) -> None:
    DjangoItem.objects.create(id=n, fate=fate)
    meet(fate)

"""Instances of SQLModel's tables, whose fields SQLAlchemy drops at a commit or a flush.

pydantic reads an instance's __dict__, so it would send ``{}``.
"""

from __future__ import annotations

from typing import Any

from snakepit._values.codes import MAX_DEPTH
from snakepit._values.contents import Unfaithful
from snakepit._values.libraries import imported


def may_expire(kind: Any) -> bool:
    """Reports whether a class is one of SQLModel: a table, or what a table may derive from."""
    return hasattr(kind, "__sqlmodel_relationships__")


def reload(value: Any) -> None:
    """Has SQLAlchemy load the expired fields of a value, as the first read of one does.

    Raises:
        Unfaithful: its database session is closed.
    """
    kind = type(value)
    state = getattr(value, "_sa_instance_state", None) if may_expire(kind) else None
    if state is None:
        return
    try:
        for name in kind.model_fields.keys() & state.expired_attributes:
            getattr(value, name)
    except Exception as e:
        why = (
            f"a commit has emptied the {kind.__name__}: call the database session's refresh "
            "before the tool returns it"
        )
        raise Unfaithful(why) from e


def reload_all(model: Any) -> None:
    """Does what reload does, for a model and the rows in its fields at any depth."""
    level = [model] if imported("sqlmodel") is not None else []
    for _ in range(MAX_DEPTH):  # a model may contain itself
        if not level:
            return
        level = list({id(part): part for value in level for part in _parts_of(value)}.values())


def _parts_of(value: Any) -> Any:
    if isinstance(value, dict):
        return value.values()
    if isinstance(value, list | tuple):
        return value
    if not hasattr(type(value), "__pydantic_serializer__"):
        return ()
    reload(value)
    held = getattr(value, "__dict__", {})
    return [held.get(name) for name in getattr(type(value), "model_fields", held)]

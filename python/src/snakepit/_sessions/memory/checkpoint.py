"""What the hook on_memory_migrate gets."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.memory.memory import Memory

if TYPE_CHECKING:
    from collections.abc import Mapping

    from snakepit._sessions.memory.image import Image


class Checkpoint:
    """A checkpoint of a session's memory that the adapter's present code can't unpickle."""

    def __init__(self, image: Image, error: Exception) -> None:
        """Made by the SDK."""
        self.error: Final = error
        """What unpickling has raised."""
        self._image = image
        self._loaded = Memory()
        self._last_failure: tuple[Exception, Mapping[str, object]] = error, {}

    def load(self, renamed: Mapping[str, object] | None = None) -> dict[Any, Any]:
        """Unpickles the checkpoint again. Each call gives new objects.

        Objects of a class whose fields have changed are refused, unless ``renamed`` names that
        class, as in ``{"chat.Turn": Turn}``. They then keep their old attributes, and the hook sets
        the new ones. Such an entry accepts later changes too, so remove it in time. Load a class
        that has slots, or has become another kind of class, as ``types.SimpleNamespace``.

        Args:
            renamed: what to use in the place of old names. ``"old.module.Class"`` maps to a class
                or a function, and ``"old.module"`` to a module or its name. For a class that is
                gone, ``types.SimpleNamespace`` gives objects with the old attributes.

        Raises:
            Exception: what unpickling raises.
        """
        try:
            self._loaded = self._image.unpickle_copy(renamed or {})
        except Exception as e:
            self._last_failure = e, renamed or {}
            raise
        return self._loaded


def keys_at_fault(checkpoint: Checkpoint, raised: Exception) -> list[str]:
    """Names the keys that don't load, if the hook has raised the error of its last load."""
    failure, renamed = checkpoint._last_failure  # noqa: SLF001  a method would be offered to hooks
    return checkpoint._image.keys_at_fault(renamed) if raised is failure else []  # noqa: SLF001


def migrated(checkpoint: Checkpoint, result: object) -> Memory:
    """Makes the memory of what the hook has returned.

    Raises:
        TypeError: that isn't a dict, or has a value that can't be pickled.
    """
    if not isinstance(result, dict):
        msg = f"on_memory_migrate returns the memory as a dict, not {type(result).__name__}"
        raise TypeError(msg)
    items = dict(result)
    memory = checkpoint._loaded  # noqa: SLF001  the loaded values may refer to this dict
    memory.clear()
    memory.update(items)
    return memory

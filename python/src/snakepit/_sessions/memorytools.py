"""The reserved tools for the memory of sessions. proto/MEMORY.md describes them."""

from typing import Final

# A worker calls these.
OPEN: Final = "snakepit.memory.open"
HOLD: Final = "snakepit.memory.hold"

# A host calls these.
LOAD: Final = "snakepit.memory.load"
SAVE: Final = "snakepit.memory.save"
CONFIRM: Final = "snakepit.memory.confirm"
WITHHELD: Final = "snakepit.memory.withheld"
DROP: Final = "snakepit.memory.drop"
LIST: Final = "snakepit.memory.list"

ABOUT_ONE_DICT: Final = frozenset({SAVE, CONFIRM, WITHHELD, DROP})

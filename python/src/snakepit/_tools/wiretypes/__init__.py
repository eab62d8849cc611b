"""A tool's types as a caller with msgpack meets them, from which ``snakepit gen go`` writes code.

The JSON Schemas can't serve for that. They describe JSON, in which a time is a text, and the
declared result, which has been through other serializers. proto/TYPES.md has the format.
"""

from snakepit._tools.wiretypes.writer import types_of, write_ahead

__all__ = ["types_of", "write_ahead"]

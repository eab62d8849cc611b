"""The docstring of File reaches models, with each parameter of that type."""

import msgspec

from snakepit import File


def test_schema_of_a_file_has_the_released_description():
    assert msgspec.json.schema(File)["$defs"]["File"]["description"] == (
        "Bytes with a name. The command line saves them; HTTP and MCP deliver them as a file."
    )

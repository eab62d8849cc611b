"""The version of the SDK and the program. `make generate` copies it from pyproject.toml."""

__version__ = "1.3.0"

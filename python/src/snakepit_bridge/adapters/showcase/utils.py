"""This module of the Elixir project is missing. Importing it says what to use instead."""

from snakepit_bridge._missing import refuse_module

refuse_module(__name__)

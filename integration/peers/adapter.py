"""Offers each case's function as a tool."""

from cases import CASES
from snakepit import tool

globals().update({name: tool(case.function) for name, case in CASES.items()})

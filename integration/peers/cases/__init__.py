"""Functions as users of FastAPI and FastMCP write them, each with the calls that it gets."""

from cases import bodies, parameters, responses, stand_ins
from cases.calls import CASES

__all__ = ["CASES", "bodies", "parameters", "responses", "stand_ins"]

"""Keeps sympy's expressions as they are written, and a polynomial's domain.

Their own pickle builds them again from their arguments. That turns ``2*(x + 1)`` into ``2*x + 2``,
and a polynomial modulo 2 into one over the integers. Stored checkpoints name the make functions.
"""

from __future__ import annotations

import contextlib
import sys
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable


def reducer_of(kind: Any) -> Callable[[Any], Any] | None:
    """Chooses how the objects of a class are pickled. Gives None where their own way is right."""
    sympy: Any = sys.modules.get("sympy")
    if not hasattr(sympy, "Poly"):
        return None
    if kind in (sympy.Poly, sympy.PurePoly):
        return _reduce_polynomial
    evaluating = sympy.Add, sympy.Mul, sympy.Pow, sympy.Function, sympy.Rel, sympy.Min, sympy.Max
    is_plain = issubclass(kind, evaluating) and kind.__getnewargs__ is sympy.Basic.__getnewargs__
    return _reduce_expression if is_plain else None


def _reduce_expression(value: Any) -> Any:
    match value.__reduce_ex__(5):
        case (_, (kind, *arguments), None, *_) if kind is type(value):
            return make_expression, (kind, tuple(arguments))
        case own:
            return own


def make_expression(kind: Any, arguments: tuple[Any, ...]) -> Any:
    """Makes an expression with exactly these arguments."""
    # Only an evaluation finds out all about an expression, such as whether a series commutes.
    for options in {}, {"evaluate": False}:
        with contextlib.suppress(TypeError, ValueError):  # as for an option that the class lacks
            made = kind(*arguments, **options)
            if type(made) is kind and made.args == arguments:
                return made
    return kind(*arguments)


def _reduce_polynomial(value: Any) -> Any:
    return make_polynomial, (type(value), value.as_dict(), value.gens, _describe(value.domain))


def make_polynomial(kind: Any, terms: Any, generators: Any, domain: Any) -> Any:
    """Makes a polynomial over a domain that _describe has described."""
    return kind(terms, *generators, domain=_domain_of(domain))


def _describe(domain: Any) -> Any:
    """Describes the domains that can't be pickled, since each makes a class for its elements."""
    if domain.is_FiniteField:
        return type(domain), int(domain.mod), domain.sym
    if domain.is_RealField or domain.is_ComplexField:
        return type(domain), domain.precision
    if type(domain).__module__.endswith((".polynomialring", ".fractionfield")):
        return type(domain), _describe(domain.domain), list(domain.symbols), domain.order
    return domain


def _domain_of(described: Any) -> Any:
    if type(described) is not tuple:
        return described
    kind, *arguments = described
    return kind(*map(_domain_of, arguments))

"""What cells set inside modules, and a checkpoint keeps beside the variables.

These settings come back: the state of ``random``, ``numpy.random`` and torch's generator; numpy's
print options and ``seterr``; the options of pandas and scikit-learn; matplotlib's ``rcParams``,
named colours and inline formats; plotly's default template; IPython's ``ast_node_interactivity``;
the filters of ``warnings``; and the changes to ``os.environ``. Whatever else a module holds is as
a new import makes it. The state of ``numpy.random`` comes back only with its default bit generator,
MT19937. After ``set_bit_generator`` with another kind, the next cell's notes name the loss.

In a copy of the session, each of the three generators that nobody has seeded is seeded anew. Each
seed or state that a cell or a library sets counts, but ``random.seed()`` and
``numpy.random.seed()`` without a number undo that. For torch, ``initial_seed()`` must have changed
in a cell. A copy that gets the id under which its checkpoint was written counts as that session.
"""

from __future__ import annotations

import contextlib
import importlib
import os
import sys
import warnings
from typing import TYPE_CHECKING, Any, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

Key = tuple[str, str]
"""A row of the table, and an entry of that row."""
ENVIRONMENT: Final = "os.environ"

_WHOLE: Final = ""


class _Row(NamedTuple):
    """Each function gets the module first."""

    module: str
    entries: Callable[[Any], Mapping[str, Any]]
    set: Callable[[Any, str, Any], object]
    is_state: bool = False
    """It differs in each process, so it's always kept."""


def _state(module: str, get: str, put: str) -> _Row:
    return _Row(
        module,
        lambda found: {_WHOLE: getattr(found, get)()},
        lambda found, _key, state: getattr(found, put)(state),
        is_state=True,
    )


def _options(module: str, get: str, put: str) -> _Row:
    return _Row(
        module,
        lambda found: getattr(found, get)(),
        lambda found, key, value: getattr(found, put)(**{key: value}),
    )


def _flattened(options: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    for name, value in options.items():
        if type(value) is dict:
            yield from _flattened(value, f"{prefix}{name}.")
        else:
            yield prefix + name, value


def _set_print_option(numpy: Any, key: str, value: object) -> None:
    """Each call would reset the formatter."""
    numpy.set_printoptions(**{"formatter": numpy.get_printoptions()["formatter"], key: value})


def _set_variable(_os: Any, name: str, value: str | None) -> None:
    if value is None:
        os.environ.pop(name, None)
    else:
        os.environ[name] = value


def _set_filters(_warnings: Any, _key: str, filters: list[Any]) -> None:
    """Takes a cell's class from the variables, since the filters have a copy."""
    warnings.resetwarnings()  # it also forgets which warnings were shown
    for action, text, kind, *place in filters:
        own = vars(sys.modules["__main__"]) if kind.__module__ == "__main__" else {}
        vars(warnings)["filters"].append((action, text, own.get(kind.__name__, kind), *place))


def _styles(matplotlib: Any) -> dict[str, Any]:
    """Reads past RcParams, which would choose a backend."""
    styles = dict(dict.items(matplotlib.rcParams))
    return {
        key: styles[key] for key in styles.keys() - {"backend", "backend_fallback", "interactive"}
    }


def _inline(config: Any) -> dict[str, Any]:
    backend = config.InlineBackend.instance()
    names = "figure_formats", "print_figure_kwargs", "close_figures"
    return {name: getattr(backend, name) for name in names}


_TABLE: Final = {
    ENVIRONMENT: _Row("os", lambda _os: os.environ, _set_variable),
    "random": _state("random", "getstate", "setstate"),
    "numpy.random": _state("numpy.random", "get_state", "set_state"),
    "torch.random": _state("torch", "get_rng_state", "set_rng_state"),
    "numpy.printoptions": _Row("numpy", lambda numpy: numpy.get_printoptions(), _set_print_option),
    "numpy.seterr": _options("numpy", "geterr", "seterr"),
    "pandas.options": _Row(
        "pandas",
        lambda pandas: dict(_flattened(pandas.options.d)),
        lambda pandas, key, value: pandas.set_option(key, value),
    ),
    "sklearn.config": _options("sklearn", "get_config", "set_config"),
    "matplotlib.rcParams": _Row(
        "matplotlib", _styles, lambda found, key, value: found.rcParams.update({key: value})
    ),
    "matplotlib.colors": _Row(
        "matplotlib.colors",
        lambda colors: {code: colors.get_named_colors_mapping()[code] for code in "bgrmyck"},
        lambda colors, key, value: colors.get_named_colors_mapping().__setitem__(key, value),
    ),
    "InlineBackend": _Row(
        "matplotlib_inline.config",
        _inline,
        lambda config, key, value: setattr(config.InlineBackend.instance(), key, value),
    ),
    "InteractiveShell": _Row(
        "IPython",
        lambda found: {"ast_node_interactivity": found.get_ipython().ast_node_interactivity},
        lambda found, key, value: setattr(found.get_ipython(), key, value),
    ),
    "plotly.io.templates": _Row(
        "plotly.io._templates",
        lambda found: {"default": found.templates.default},
        lambda found, key, value: setattr(found.templates, key, value),
    ),
    "warnings.filters": _Row("warnings", lambda found: {_WHOLE: list(found.filters)}, _set_filters),
}
_ROWS_OF: Final = {
    module: [name for name, row in _TABLE.items() if row.module == module and not row.is_state]
    for module in {row.module for row in _TABLE.values()}
}

_defaults: Final[dict[str, dict[str, Any]]] = {}


def note_defaults(module: str) -> None:
    """Takes a module's present settings for those that a new kernel has."""
    for name in _ROWS_OF.get(module, ()):
        with contextlib.suppress(Exception):  # it may be a session's own file of that name
            _defaults[name] = _copied(_TABLE[name].entries(sys.modules[module]))


def changed() -> dict[Key, Any]:
    """Gives the entries that a new kernel wouldn't have. None stands for a removed one."""
    found: dict[Key, Any] = {}
    for name, row in _TABLE.items():
        with contextlib.suppress(Exception):  # the module may be missing, or a cell's own
            now, before = row.entries(sys.modules[row.module]), _defaults.get(name, {})
            keys = (key for key in {**before, **now} if not _is_same(now.get(key), before.get(key)))
            found |= {(name, key): now.get(key) for key in keys}
    return found


def restore(key: Key, value: Any) -> None:
    """Sets an entry, and raises whatever its module raises."""
    row = _TABLE[key[0]]
    module = importlib.import_module(row.module)
    if key[0] == "warnings.filters":
        row.set(module, key[1], value)
        return
    with warnings.catch_warnings(action="ignore"):  # the cell has had those of a deprecated option
        row.set(module, key[1], value)


def _copied(entries: Mapping[str, Any]) -> dict[str, Any]:
    """Cells change some lists in place, such as ``rcParams["figure.figsize"]``."""
    return {k: v.copy() if type(v) in (list, dict, set) else v for k, v in entries.items()}


def _is_same(one: object, other: object) -> bool:
    try:
        return one is other or (type(one) is type(other) and bool(one == other))
    except Exception:  # noqa: BLE001  as for arrays
        return False

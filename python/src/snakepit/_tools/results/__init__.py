"""Results and chunks by the return hint of their tool: what is sent, and whether it fits.

A result or a chunk is validated once by the return hint, and serialized once, as in FastAPI. Every
caller gets the fields that the hint declares and no others, at any depth. To send more, declare the
field or hint ``Any``. A warning names each dropped field once, and comes from a sample of the
calls. The knob ``filter_results`` turns the filter off, and ``result_aliases`` gives fields their
aliases.

A value is converted as pydantic converts it: ``"7"`` or 7.0 for an ``int``, the text of a date for
a ``date``, any iterable for a list. A ``UUID`` or a ``Path`` also fits a ``str``, and an integer
fits a key that is a ``str``. A validator in the hint runs. A value that doesn't fit, or can't be
encoded, fails the call with ``invalid_result`` and the value's path.

Go and Python get each value with its own type. A secret of pydantic is masked for every caller.
Your serializers that are only for JSON run for HTTP, MCP and tokens, and for a Go caller that asks
with ``snakepit.Declared()``. They run for all callers if a result can't be encoded without them,
and if a job or a call with an id gives a model in the place of another class. Nothing else differs
between callers. A wrapping serializer can count on JSON from its handler only if it has
``when_used="json"``.

- An instance of the declared model or dataclass, or of a subclass, isn't validated again. It gives
  the declared fields, with computed fields and without excluded ones. What its own model excludes
  or masks stays hidden.
- If a field of such an instance holds another type than its hint's, the value is converted without
  your validators. If that fails, the call fails. Only a model may send a number or a text as it is.
  ``None`` is sent in any field.
- A dict for a pydantic model is input, which the model validates. So return a model itself, and not
  its ``model_dump()``, on which your validators and serializers would run again.
- A database row or another object gives the declared fields from its keys or attributes. Fields
  that it lacks get their defaults. The ``__post_init__`` of a plain dataclass doesn't run.
- A query, a row, a series or a data frame in a list's place becomes a list. A NaN becomes null
  where the hint allows ``None`` and no ``float``.
- A value for a union goes to the option of its own class, or to the one that a ``Literal`` or a
  ``Discriminator`` chooses, or else to the one whose fields it fills best. Under ``User | dict``, a
  dict that ``User`` validates gets only the fields of ``User``.
- A model for a hint without fields, such as ``Any`` or ``dict``, has all fields of its own class.
- If a model overrides ``model_dump``, callers get what that method gives. As in pydantic, it isn't
  called for a model that is a field of another model.
- An instance of a SQLModel table is loaded again after a commit. If its database session is closed,
  the call fails.

With ``check_results: false``, ``None`` may stand for anything, and a value of a wrong type is sent
as it is where the hint declares no fields. A pydantic model still validates what stands for it.
"""

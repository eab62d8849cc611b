"""Results and chunks by the return hint of their tool: what is sent, and whether it fits.

A result or a chunk that doesn't fit the return hint, or can't be encoded, fails the call with
``invalid_result`` and the value's path. A value that converts without loss also fits, and the
caller gets that: a bool or 3.0 for ``int``, 0 or 1 for ``bool``, a ``UUID`` or a ``Path`` for
``str``, an integer for a ``Decimal`` or for a key that is a ``str``, a series for a list. So does
what a pydantic model converts in a dict, such as ``"1"`` for its ``int``. An array fits a list, and
an instance of a model isn't validated again.

Every caller gets all declared fields. A dict or another object in a class's place gets those that
it lacks: defaults, computed fields, and the names of aliases. An object that can't travel by
itself, such as a database row, gives only the declared fields.

For tokens and MCP, a result or a chunk has the fields that the return hint declares and no others,
at any depth, and your serializers for JSON have run. Go callers ask for that with
``snakepit.Declared()``. A warning names each dropped field once. The knob ``filter_results`` turns
the filter off, and ``result_aliases`` gives fields their aliases. A call with an id keeps the form
that its first caller asked for.

- An instance of the declared class or of a subclass gives the declared fields, with computed fields
  and without excluded ones. What its own model excludes or masks stays hidden.
- A dict for a pydantic model is input: the model validates it once and serializes it once, as in
  FastAPI. If the model refuses it, the call fails with ``invalid_result``. So return a model
  itself, and not its ``model_dump()``, on which your validators and serializers would run again.
  If you override ``model_dump``, the serializers also run beside it, to find the declared fields.
- Any other dict, a database row or another object gives the declared fields from its keys or
  attributes. A pydantic model validates them first.
- The ``__post_init__`` of a plain dataclass doesn't run on a result. Nor would a validator outside
  pydantic's classes, so it keeps the worker from starting, unless it reads input and has a
  serializer beside it. To mask a result, write a ``PlainSerializer``.
- A query, a row, a series or a data frame in a list's place becomes a list. A NaN becomes null
  where the hint allows ``None`` and no ``float``.
- A value for a union has the fields of its own class, or of the option that a ``Literal`` or a
  ``Discriminator`` chooses, or else of the option that drops the fewest. If a model's field holds
  a value that fits no option of its union, a map whose option its types leave unclear, or a plain
  value in the place of a secret, the call fails.
- A model for a hint without fields, such as ``Any`` or ``dict``, has all fields of its own class.
- An instance of a SQLModel table is loaded again after a commit. If its database session is closed,
  the call fails.

With ``check_results: false``, ``None`` may stand for anything, and a value of a wrong type is sent
as it is where the hint declares no fields. A pydantic model still validates what stands for it.
"""

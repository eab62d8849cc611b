"""What the authors of adapters import from ``snakepit``: Adapter, tool, resource, Context, File.

It also has the child processes behind ``ctx.run`` and ``snakepit.subprocess``. Session and State
are in ``_sessions``.
"""

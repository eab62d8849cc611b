# `snakepit config defaults` lists all knobs.
adapter: example_tools.py
project: .
# A session whose worker is busy with another user's call moves to a free worker after so long.
move_after: 20ms

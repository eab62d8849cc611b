# `snakepit config defaults` lists all knobs.
adapter: example_tools.py
project: .

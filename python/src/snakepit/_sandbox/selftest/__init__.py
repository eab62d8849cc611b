"""Tries the forbidden actions, for ``snakepit doctor`` and for the tests.

Each action aims only at files, sockets and processes that are made for it.
"""

"""Tools that hang or crash, each in the function here."""

import asyncio
import ctypes
import os
import threading
import time

from snakepit import tool


def here(how):
    print("going to", how, flush=True)
    if how == "sleep":
        time.sleep(600)
    while how == "loop":
        pass
    if how == "gil":
        ctypes.PyDLL(None).sleep(600)
    if how == "segfault":
        ctypes.string_at(0)
    if how == "abort":
        os.abort()
    if how == "exit":
        os._exit(3)
    mine, theirs = threading.Lock(), threading.Lock()
    with mine:
        threading.Thread(target=lambda: theirs.acquire() and mine.acquire(), daemon=True).start()
        while not theirs.locked():
            pass
        theirs.acquire()


@tool
def hang(how: str) -> None:
    here(how)


@tool
async def hang_async(how: str) -> None:
    async def here():
        print("going to", how, flush=True)
        await asyncio.sleep(600)

    await here()


@tool
def pid() -> int:
    return os.getpid()


@tool
def stop(x: int) -> int:
    breakpoint()
    y = x + 1
    return y * 2

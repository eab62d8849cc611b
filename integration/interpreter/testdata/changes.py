"""Changes some variables and the files of the working folder in random ways."""

import hashlib
import mmap
import os
import random
import sys
import time

import numpy as np

SIZES = (0, 10, 3000, 70_000, 1 << 20, 3_000_001)
NAMES = ("a", "b", "c", "d/e", "d/f")


def change(variables, seed):
    """Gives the fingerprint of what it leaves."""
    dice = random.Random(seed)
    os.makedirs("d", exist_ok=True)
    for _ in range(dice.randrange(4)):
        change_variable(variables, dice.choice(NAMES), dice)
    for _ in range(dice.randrange(3)):
        change_file(dice.choice(NAMES), dice)
    for mapping in vars(sys).setdefault("mappings", {}).values():
        mapping[dice.randrange(8)] = dice.randrange(256)  # only the first write sets a time
    if dice.random() < 0.5:
        time.sleep(0.025)  # the files' times are then old enough to be trusted
    return fingerprint(variables)


def change_variable(variables, name, dice):
    value = variables.get(name)
    if dice.random() < 0.1:
        variables.pop(name, None)
    elif isinstance(value, np.ndarray) and len(value):
        at = dice.randrange(len(value))
        value[at : at + dice.choice((1, 1, 50_000))] += 1
    elif isinstance(value, list):
        value.insert(dice.randrange(len(value) + 1), "x" * dice.randrange(300))
    else:
        data = dice.randbytes(dice.choice(SIZES))
        numbers = list(range(len(data) // 100))
        variables[name] = dice.choice([data, np.frombuffer(data, "u1").copy(), numbers])


def change_file(name, dice):
    mappings = vars(sys).setdefault("mappings", {})
    if name in mappings:
        with mappings.pop(name) as mapping:
            mapping[0] = dice.randrange(256)
        return
    size = os.stat(name).st_size if os.path.exists(name) else 0
    way = (
        dice.choice(["append", "overwrite", "map", "map", "cut", "move", "new"])
        if size > 8
        else "new"
    )
    other = dice.choice(NAMES)
    with open(name, "wb" if way == "new" else "r+b") as file:
        if way == "new":
            file.write(dice.randbytes(dice.choice(SIZES)))
        elif way == "map":
            mappings[name] = mmap.mmap(file.fileno(), 0)
        elif way == "cut":
            file.truncate(dice.randrange(size))
        elif way != "move":
            file.seek(size if way == "append" else dice.randrange(size))
            file.write(dice.randbytes(dice.randrange(1, 200)))
        elif other not in mappings:
            os.replace(name, other)


def fingerprint(variables):
    """Has a line for each variable and file."""
    parts = {
        f"variable {name}": repr(value).encode() if isinstance(value, list) else bytes(value)
        for name, value in variables.items()
    }
    for name in filter(os.path.exists, NAMES):
        with open(name, "rb") as file:
            parts[f"file {name}"] = file.read()
    return "".join(
        f"{k}: {len(v)} {hashlib.sha256(v).hexdigest()[:16]}\n" for k, v in sorted(parts.items())
    )

"""Tools for stored jobs. Each run leaves a line in a file, so a test can count the runs."""

from pathlib import Path

from snakepit import Context, tool


@tool
def deliver(parcel: str) -> str:
    with Path(__file__).with_name("delivered").open("a") as runs:
        print(parcel, file=runs)
    return f"delivered {parcel}"


@tool
def refuse(parcel: str) -> str:
    msg = f"nobody takes {parcel}"
    raise LookupError(msg)


@tool
def collect(ctx: Context, parcel: str) -> str:
    parcels = ctx.session.memory.setdefault("parcels", [])
    parcels.append(parcel)
    return " ".join(parcels)

"""The folder of the one session that a worker serves."""

from __future__ import annotations

import os
from pathlib import Path


def own_folder() -> Path | None:
    """Gives the folder that the host has made; None in a worker that sessions share."""
    folder = os.environ.get("SNAKEPIT_WORKER_FOLDER")
    return Path(folder) if folder and os.environ.get("SNAKEPIT_WORKER_PER_SESSION") else None

# /// script
# dependencies = ["huggingface-hub>=2,<3", "numpy", "onnxruntime<2", "tokenizers>=0.23,<1", "tqdm"]
# ///
"""Embeds texts with sentence-transformers/all-MiniLM-L6-v2, in its ONNX form."""

from dataclasses import dataclass
from pathlib import Path

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download
from numpy.typing import NDArray
from tokenizers import Tokenizer
from tqdm import tqdm

from snakepit import preload, tool

MAX_TOKENS = 256  # as in the model's own configuration


@dataclass
class Encoder:
    """A model with its tokenizer."""

    tokenizer: Tokenizer
    session: onnxruntime.InferenceSession


def file_of(model: str, name: str) -> str:
    """Finds a file in a model's folder, or else downloads it from the hub."""
    if not Path(model).is_dir():
        return hf_hub_download(model, name, tqdm_class=tqdm)  # its own bar needs a terminal
    for file in Path(model, name), Path(model, Path(name).name):
        if file.exists():
            return str(file)
    msg = f"the folder {model} has no {name}"
    raise FileNotFoundError(msg)


@preload
def load(model: str = "Xenova/all-MiniLM-L6-v2") -> Encoder:
    """Runs once, before the workers are forked. model comes from the knob adapter_args."""
    tokenizer = Tokenizer.from_file(file_of(model, "tokenizer.json"))
    tokenizer.enable_truncation(MAX_TOKENS)
    tokenizer.enable_padding()
    return Encoder(tokenizer, onnxruntime.InferenceSession(file_of(model, "onnx/model.onnx")))


@tool(batch=16, wait="2ms", idempotent=True)
def embed(text: list[str], encoder: Encoder) -> list[NDArray[np.float32]]:
    """Gives a vector of length 1. Texts with a similar meaning have a large dot product."""
    tokens = encoder.tokenizer.encode_batch(text)
    ids = np.array([t.ids for t in tokens], np.int64)
    mask = np.array([t.attention_mask for t in tokens], np.int64)
    inputs = {"input_ids": ids, "attention_mask": mask, "token_type_ids": np.zeros_like(ids)}
    states = encoder.session.run(None, inputs)[0]
    sums = (states * mask[..., None].astype(np.float32)).sum(axis=1)
    return list(sums / np.linalg.norm(sums, axis=1, keepdims=True))

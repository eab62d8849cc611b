"""distilgpt2, which streams to several callers from one forward pass for each token."""

from collections.abc import Iterator

import torch
from snakepit import Adapter, tool
from transformers import AutoModelForCausalLM, AutoTokenizer

NAME = "distilbert/distilgpt2"


class Writer(Adapter):
    """Continues texts with the likeliest tokens."""

    def setup(self) -> None:
        """Load the model, and count its passes."""
        self.tokenizer = AutoTokenizer.from_pretrained(NAME, padding_side="left")
        self.tokenizer.pad_token = self.tokenizer.eos_token
        self.model = AutoModelForCausalLM.from_pretrained(NAME).eval().requires_grad_(False)
        self.rows: list[int] = []
        self.model.register_forward_hook(lambda _m, _in, out: self.rows.append(len(out.logits)))

    @tool(batch=8, wait="5s")
    def write(self, prompt: list[str], tokens: list[int]) -> Iterator[list[int | StopIteration]]:
        """Stream token ids. The loop has no end: the worker stops it when no caller is left."""
        given = self.tokenizer(prompt, return_tensors="pt", padding=True)
        ids, mask, past = given.input_ids, given.attention_mask, None
        while True:
            positions = (mask.cumsum(1) - 1).clamp(min=0)[:, -ids.shape[1] :]
            out = self.model(
                ids,
                attention_mask=mask,
                position_ids=positions,
                past_key_values=past,
                logits_to_keep=1,
            )
            ids, past = out.logits.argmax(-1), out.past_key_values
            mask = torch.cat([mask, torch.ones_like(ids)], 1)
            yield ids[:, 0].tolist()
            tokens = [left - 1 for left in tokens]
            yield [None if left > 0 else StopIteration() for left in tokens]

    @tool
    def alone(self, prompt: str, tokens: int) -> list[int]:
        """Give what transformers itself generates for one prompt."""
        given = self.tokenizer(prompt, return_tensors="pt")
        made = self.model.generate(**given, max_new_tokens=tokens, do_sample=False)
        return made[0, -tokens:].tolist()

    @tool
    def passes(self) -> list[int]:
        """Give the number of rows of each forward pass since the last call."""
        rows, self.rows = self.rows, []
        return rows

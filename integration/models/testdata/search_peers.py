"""Runs the model of examples/search without Snakepit. A line of input is a JSON list of texts."""

import json
import sys

import mosec
import numpy as np
import search

BATCH = 16


def directly(texts, encoder):
    """Runs each text alone, without the example's padding and pooling."""
    vectors = []
    for text in texts:
        ids = np.array([encoder.tokenizer.encode(text).ids])
        given = {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0}
        mean = encoder.session.run(None, given)[0][0].mean(axis=0)
        vectors.append((mean / np.linalg.norm(mean)).tolist())
    return vectors


def in_batches(texts, encoder):
    for start in range(0, len(texts), BATCH):
        search.embed(texts[start : start + BATCH], encoder)


class Embedding(mosec.Worker):
    """Takes a text and gives the vector's bytes, which is mosec's cheapest way."""

    def __init__(self):
        super().__init__()
        self.encoder = search.load()

    def deserialize(self, data):
        return data.decode()

    def serialize(self, data):
        return data.tobytes()

    def forward(self, data):
        return search.embed(data, self.encoder)


def main(mode):
    if mode == "mosec":
        server = mosec.Server()
        server.append_worker(Embedding, num=2, max_batch_size=BATCH, max_wait_time=2)
        server.run()
        return
    run, encoder = {"direct": directly, "batches": in_batches}[mode], search.load()
    for line in sys.stdin:
        print(json.dumps(run(json.loads(line), encoder)), flush=True)


if __name__ == "__main__":
    main(sys.argv.pop(1))

"""Irises: tell their species by their measures, and summarize tables of any kind.

The 150 flowers are Fisher's, which scikit-learn ships.
"""

from dataclasses import asdict, dataclass
from io import BytesIO
from typing import Annotated

import msgspec
import numpy as np
import pandas as pd
from sklearn.datasets import load_iris
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from snakepit import Adapter, tool
from snakepit.errors import InvalidArgumentsError

MEASURES = ["sepal_length", "sepal_width", "petal_length", "petal_width"]

Centimetres = Annotated[float, msgspec.Meta(gt=0, le=100)]


@dataclass
class Flower:
    """The measures of a flower."""

    sepal_length: Centimetres
    sepal_width: Centimetres
    petal_length: Centimetres
    petal_width: Centimetres


@dataclass
class Guess:
    """The likeliest species of a flower, and how likely it is."""

    species: str
    probability: float


class Iris(Adapter):
    """Answers with a model that each worker trains once."""

    def setup(self) -> None:
        """Load the flowers and train the model."""
        data = load_iris(as_frame=True)
        self.known = data.data.set_axis(MEASURES, axis=1)
        self.known["species"] = data.target_names[data.target]
        self.model = make_pipeline(StandardScaler(), LogisticRegression())
        self.model.fit(self.known[MEASURES], self.known["species"])

    @tool(idempotent=True)
    def flowers(self) -> pd.DataFrame:
        """Give the flowers that the model has learnt from."""
        return self.known

    @tool(idempotent=True)
    def classify(self, flowers: Annotated[list[Flower], msgspec.Meta(min_length=1)]) -> list[Guess]:
        """Guess the species of flowers."""
        likely = self.model.predict_proba(pd.DataFrame([asdict(f) for f in flowers]))
        species = self.model.classes_[likely.argmax(axis=1)]
        return [Guess(str(s), float(p)) for s, p in zip(species, likely.max(axis=1), strict=True)]

    @tool(idempotent=True)
    def summarize(self, csv: bytes) -> pd.DataFrame:
        """Count the values of each column of a CSV file, with the mean and range of numbers."""
        header = csv.partition(b"\n")[0]
        europe = header.count(b";") > header.count(b",")  # spreadsheets write 1,5;2,5 there
        sep, decimal = (";", ",") if europe else (",", ".")
        try:
            table = pd.read_csv(BytesIO(csv), sep=sep, decimal=decimal)
        except ValueError as error:
            message = f"this is no CSV file in UTF-8: {error}"
            raise InvalidArgumentsError(message) from None
        numbers = table.select_dtypes("number").agg(["mean", "min", "max"]).T
        summary = pd.DataFrame({"values": table.count(), "missing": table.isna().sum()})
        # JSON has neither infinity nor NaN. Float64 has missing values in their place.
        summary = summary.join(numbers.replace([np.inf, -np.inf], np.nan).astype("Float64"))
        return summary.rename_axis("column").reset_index()

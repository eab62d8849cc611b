"""Ordinary work with the libraries that must run in the sandbox."""

from snakepit import tool

WORK = {
    "numpy": """
import numpy as np
np.save("a.npy", np.linalg.inv(np.eye(200) * 2))
assert np.load("a.npy", mmap_mode="r")[0, 0] == 0.5
""",
    "pandas": """
import pandas as pd
pd.DataFrame({"k": ["a", "a", "b"], "v": [1, 2, 3]}).to_csv("t.csv", index=False)
assert pd.read_csv("t.csv").groupby("k").v.sum().tolist() == [3, 3]
assert pd.Timestamp("2020-06-01", tz="UTC").tz_convert("Europe/Paris").hour == 2
""",
    "pyarrow": """
import pyarrow as pa, pyarrow.parquet as pq
pq.write_table(pa.table({"v": range(1000)}), "t.parquet")
assert pq.read_table("t.parquet").num_rows == 1000
""",
    "polars": """
import polars as pl
pl.DataFrame({"v": range(1000)}).write_parquet("p.parquet")
assert pl.scan_parquet("p.parquet").select(pl.col("v").sum()).collect().item() == 499500
""",
    "duckdb": """
import duckdb
with duckdb.connect("d.duckdb") as db:
    db.execute("create table t as select * from range(1000)")
    assert db.sql("select sum(range) from t").fetchall() == [(499500,)]
""",
    "matplotlib": """
import matplotlib.pyplot as plt, os
plt.plot([1, 2, 3])
plt.title("$x^2$")
plt.savefig("plot.png")
assert os.path.getsize("plot.png") > 1000
""",
    "scikit-learn": """
from sklearn.datasets import load_iris
from sklearn.ensemble import RandomForestClassifier
from sklearn.model_selection import cross_val_score
x, y = load_iris(return_X_y=True)
assert cross_val_score(RandomForestClassifier(10), x, y, cv=2, n_jobs=2).mean() > 0.8
""",
    "scipy": """
from scipy import optimize
assert abs(optimize.minimize(lambda x: (x[0] - 2) ** 2, [0]).x[0] - 2) < 1e-3
""",
    "sympy": """
import sympy
x = sympy.Symbol("x")
assert sympy.integrate(2 * x, x) == x**2
""",
    "Pillow": """
from PIL import Image
Image.new("RGB", (64, 64), "red").resize((8, 8)).save("i.jpg")
assert Image.open("i.jpg").size == (8, 8)
""",
    "openpyxl": """
import openpyxl
book = openpyxl.Workbook()
book.active["A1"] = 7
book.save("b.xlsx")
assert openpyxl.load_workbook("b.xlsx").active["A1"].value == 7
""",
    "sqlite3": """
import sqlite3
with sqlite3.connect("s.db") as db:
    db.executescript("pragma journal_mode=wal; create table t (v); insert into t values (7)")
    assert db.execute("select v from t").fetchone() == (7,)
""",
    "subprocess": """
import subprocess, sys, snakepit.subprocess
assert subprocess.check_output("echo b a | tr ' ' '\\\\n' | sort", shell=True) == b"a\\nb\\n"
subprocess.run([sys.executable, "-c", "import numpy"], check=True)
snakepit.subprocess.run(["true"], check=True)
""",
    "multiprocessing": """
import multiprocessing
with multiprocessing.get_context("spawn").Pool(2) as pool:
    assert pool.map(abs, [-1, -2]) == [1, 2]
""",
    "manager": """
import multiprocessing
multiprocessing.get_context("spawn").Manager()
""",
}


@tool
def names() -> list[str]:
    return list(WORK)


@tool
def work(name: str) -> None:
    exec(WORK[name], {})

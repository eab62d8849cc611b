"""Calls every tool of testdata/office.py by the client that openapi-python-client has made."""

import datetime as dt
import importlib
import io
import os
import sys
import uuid

from office_client import AuthenticatedClient
from office_client import models as m
from office_client.api.jobs import snakepit_get_job
from office_client.types import File

client = AuthenticatedClient(sys.argv[1], os.environ["TOKEN"], httpx_args={"trust_env": False})


def call(tool, body=None, **more):
    module = importlib.import_module(f"office_client.api.default.{tool}")
    return module.sync(client=client, **more, **({} if body is None else {"body": body}))


def file(content=b"abc"):
    return File(io.BytesIO(content), "a.csv")


address = call("check", m.CheckBody(m.Address("a", 2)))
parcel = call("ship", m.ShipBody(address, m.Speed.FAST))
assert (parcel.to, parcel.speed) == (address, m.Speed.FAST)
letter = call("reply", m.ReplyBody(m.Letter(subject="tax", scan=m.NamedFile("a.txt", "YWJj"))))
assert letter == m.Letter(subject="Re: tax", scan=m.NamedFile("re-a.txt", "QUJD"))
assert call("greet") == "hello you"
assert call("greet", m.GreetBody("Ann")) == "hello Ann"
assert call("wrap", m.WrapBody(m.Folder([], "a"))).inside == [m.Folder([], "a")]
bill = m.BillBody(price="1.50", due=dt.date(2030, 1, 1), order=uuid.UUID(int=0))
assert call("bill", bill)[:2] == ["1.50", 2030]
assert call("columns", m.ColumnsBody.from_dict({"table": [{"a": 1}]})) == ["a"]
assert call("find", m.FindBody("nothing")).status == 404
assert call("find_get", text="7", most=2, tags=["a"]) == "('7', 2, False, ['a'], 1)"
assert call("count", m.CountBody(2)) == call("count_get", to=2) == [1, 2]
assert call("shout", m.ShoutForm(file(), 2)).payload.read() == b"ABCABC"
assert call("names", m.NamesForm([file(), file()])) == ["a.csv", "a.csv"]
assert call("size", m.SizeForm(file(b"\xff\x00"))) == 2
assert call("receipt", m.ReceiptBody(paid=True)).file == "receipt.png"
assert call("receipt", m.ReceiptBody(paid=False)) is None
assert call("digest", file(), label="x") == "x3 ba7816bf"
assert call("total", [m.TotalBodyItem(1), m.TotalBodyItem(2)]) == 3
assert call("upper", ["a", "b"]) == ["A", "B"]
assert call("who").startswith("token:shop")
job = call("who", m.WhoBody(), prefer="respond-async")
assert snakepit_get_job.sync(job.id, client=client, prefer="wait=30").startswith("token:shop")

"""The examples on a real host. `make test-slow` runs this file."""

import io
from concurrent.futures import ThreadPoolExecutor

from PIL import Image


def test_chat_streams_what_its_session_has_said(snakepit_serve):
    host = snakepit_serve("chat.py", pool_size=2)
    ann, bob = host.using(session="ann"), host.using(session="bob")
    assert list(ann.stream("say", message="tea is best with cake")) == []
    assert list(ann.stream("say", message="what about tea", words=3)) == ["is", "best", "with"]
    assert list(bob.stream("say", message="what about tea")) == []


def test_chat_goes_on_in_another_worker(snakepit_serve):
    ann = snakepit_serve("chat.py", max_calls=1).using(session="ann")
    ann.call("say", message="tea is best")
    assert [ann.call("say", message="tea") for _ in range(3)] == [["is", "best"]] * 3


def test_images_are_files(snakepit_serve):
    host = snakepit_serve("images.py")
    picture = host.call("mandelbrot", size=100)
    [small] = host.call("thumbnails", image=picture["content"], sizes=[10])
    assert small["$file"] == "thumbnail-10.png"
    assert Image.open(io.BytesIO(small["content"])).size == (10, 10)


def test_frame_stays_in_its_session(snakepit_serve):
    host = snakepit_serve("pipeline.py", pool_size=2).using(session="report")
    assert host.call("load", csv=b"shop,sold\na,1\na,5\nb,7\na,6\nb,\n") == 5
    assert host.call("keep", column="sold", at_least=5) == 3
    totals = host.call("total", column="sold", by="shop")
    assert totals.to_dict("list") == {"shop": ["a", "b"], "sold": [11, 7]}
    host.close_session()
    assert host.call("export")["content"] == b"\n"


def test_each_call_of_a_batch_gets_its_own_result(snakepit_serve):
    host = snakepit_serve("model.py", start="fork", pool_size=2)
    flowers = [[5, 3.4, 1.5, 0.2], [6, 2.8, 4.2, 1.3], [7, 3, 6, 2.2]] * 50
    with ThreadPoolExecutor(64) as callers:
        species = list(callers.map(lambda flower: host.call("classify", flower=flower), flowers))
    assert species == ["setosa", "versicolor", "virginica"] * 50

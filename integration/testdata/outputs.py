"""A tool whose result has outputs, as the interpreter's has."""

import base64
import io
import os
from typing import Annotated

import msgspec
from PIL import Image
from snakepit import File, tool

ELSEWHERE = os.environ["ELSEWHERE"]
UNRULY = f"""<p>unruly</p><script>alert(1)</script>
<img alt="" src="{ELSEWHERE}/a" onerror="alert(2)">
<link rel="preconnect" href="{ELSEWHERE}"><meta http-equiv="refresh" content="0;{ELSEWHERE}">
<style>@import "{ELSEWHERE}/b"; p {{ background: url({ELSEWHERE}/c) }}</style>
<iframe src="{ELSEWHERE}"></iframe><a href="{ELSEWHERE}">link</a>
<form action="{ELSEWHERE}"><button onclick="alert(3)">send</button></form>"""
TABLE = "<style>td { color: rgb(0, 0, 200) }</style><table><tr><th>tea<td>3</table>"
SVG = '<?xml version="1.0"?><svg width="90" height="200" onload="alert(4)"><circle r="40"/></svg>'


class Shown(msgspec.Struct):
    images: list[File]
    outputs: Annotated[list[dict], msgspec.Meta(extra_json_schema={"x-bundles": True})]


@tool
def show() -> Shown:
    png = io.BytesIO()
    Image.new("RGB", (30, 20), "teal").save(png, "PNG")
    bundles = [
        {"text/plain": "first <b>line</b>"},
        {"text/plain": "<Styler>", "text/html": TABLE},
        {
            "text/plain": "<Figure>",
            "image/png": base64.b64encode(png.getvalue()).decode(),
        },
        {"image/svg+xml": SVG},
        {"application/vnd.plotly.v1+json": '{"data": []}'},
        {"text/html": UNRULY},
    ]
    outputs = [{"type": "display", "bundle": bundle} for bundle in bundles]
    return Shown([File("image-1.png", png.getvalue())], outputs)

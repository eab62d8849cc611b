"""An analyst's ten steps, by the official client and by pydantic-ai: URL, or a command.

The host is builtin:interpreter, with the knobs of the manual. The model is a script. Texts are
measured in bytes, or in the tokens of the model in TOKENIZER, which needs tokenizers 1.0.
"""

import asyncio
import json
import os
import re
import sys
from typing import NamedTuple

from fastmcp.client.transports import StdioTransport, StreamableHttpTransport
from mcp import Client
from mcp_client import transport
from pydantic_ai import Agent
from pydantic_ai.mcp import MCPToolset
from pydantic_ai.messages import ModelResponse, TextPart, ToolCallPart, ToolReturnPart
from pydantic_ai.models.function import FunctionModel

MAX_CHART = 2000  # tokens; no token is shorter than a byte


class Step(NamedTuple):
    tool: str
    arguments: dict
    text: str = ""
    files: int = 0
    is_chart: bool = False


def cell(code, text="", **more):
    return Step("run", {"code": code, "timeout": 120}, text, **more)


CSV = "region,units,price\n" + "".join(f"r{n % 4},{n % 97},{n * 37 % 1009}\n" for n in range(5000))
SCATTER = """
import matplotlib.pyplot as plt, numpy as np
x, y, colour = np.random.default_rng(1).random((3, 5000))
plt.figure(figsize=(10, 6), dpi=150)
plt.scatter(x, y, c=colour, alpha=0.6);
"""
PLOTLY = "import plotly.express as px\npx.scatter(df, x='units', y='price', color='region')"
STEPS = [
    Step("put_file", {"name": "sales.csv", "text": CSV}, "sales.csv"),
    cell("import pandas as pd\ndf = pd.read_csv('sales.csv')\ndf.head()", "region"),
    cell("df.revenue.sum()", "AttributeError"),
    cell("df['revenue'] = df.units * df.price\nlen(df.groupby('region').revenue.sum())", "4"),
    cell("df.groupby('region').revenue.sum().plot.bar();", files=1, is_chart=True),
    cell(SCATTER, files=1, is_chart=True),
    cell(PLOTLY, "a plotly chart", is_chart=True),
    cell("%pip install seaborn", "Skipped"),
    cell("pd.concat([df] * 12).to_csv('all.csv')", "all.csv"),
    Step("get_file", {"name": "all.csv"}, files=1),
]


def size_of(text):
    if name := os.environ.get("TOKENIZER"):
        from tokenizers import Tokenizer  # noqa: PLC0415  only this measure needs it

        return len(Tokenizer.from_pretrained(name).compile().encode(text).ids)
    return len(text.encode())


def arguments_of(step, schema, seen):
    """Asks for a session only if the description says that it must, as a model would."""
    if "Without this" not in schema["properties"]["snakepit_session"]["description"]:
        return step.arguments
    name = re.search(r"mcp-\w+", seen[0][0])[0] if seen else "new"
    return step.arguments | {"snakepit_session": name}


def judge(client, seen):
    """Takes the text and the number of files that the model has got in each step."""
    for step, (text, files) in zip(STEPS, seen, strict=True):
        assert (step.text in text, files) == (True, step.files), (step.tool, text[:500], files)
        assert ("traceback" in text) == ("Error" in step.text), text[:500]
        assert "restart" not in text, text[:500]
    charts = [size_of(text) for step, (text, _) in zip(STEPS, seen, strict=True) if step.is_chart]
    sys.stdout.write(f"{client}: {len(seen)} steps; the charts' texts measure {charts}\n")
    assert max(charts) < MAX_CHART


async def by_official_client(*target):
    seen = []
    async with Client(transport(*target)) as client:
        schemas = {tool.name: tool.input_schema for tool in (await client.list_tools()).tools}
        for step in STEPS:
            arguments = arguments_of(step, schemas[step.tool], seen)
            result = await client.call_tool(step.tool, arguments)
            assert not result.is_error, result
            texts = [block.text for block in result.content if block.type == "text"]
            files = len(result.content) - len(texts)
            if result.structured_content is not None:  # some programs give their models that
                texts.append(json.dumps(result.structured_content))
            seen.append(("".join(texts), files))
    judge("the official client", seen)


async def by_pydantic_ai(target, *args):
    seen = []

    def model(messages, info):
        if len(messages) > 1:
            returned = messages[-1].parts[0]
            assert isinstance(returned, ToolReturnPart), returned
            seen.append((returned.model_response_str(), len(returned.files)))
        if len(seen) == len(STEPS):
            return ModelResponse([TextPart("done")])
        step = STEPS[len(seen)]
        schemas = {tool.name: tool.parameters_json_schema for tool in info.function_tools}
        arguments = arguments_of(step, schemas[step.tool], seen)
        return ModelResponse([ToolCallPart(step.tool, arguments)])

    if args:
        way = StdioTransport(target, list(args), env=dict(os.environ), keep_alive=False)
    else:
        way = StreamableHttpTransport(target, auth=os.environ["TOKEN"])
    await Agent(FunctionModel(model), toolsets=[MCPToolset(way)]).run("Analyse the sales.")
    judge("pydantic-ai", seen)


asyncio.run(by_official_client(*sys.argv[1:]))
asyncio.run(by_pydantic_ai(*sys.argv[1:]))

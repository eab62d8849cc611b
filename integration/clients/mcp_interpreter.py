"""The official MCP client for Python, against builtin:interpreter: a command."""

import asyncio
import base64
import sys

from mcp import Client
from mcp_client import transport

PLOT = "import matplotlib.pyplot as plt\nplt.plot(xs)\nplt.show()"


async def main(mode):
    async with Client(transport(*sys.argv[1:]), mode=mode) as client:

        async def run(code):
            answer = await client.call_tool("run", {"code": code})
            assert not answer.is_error, answer
            return answer

        names = {tool.name for tool in (await client.list_tools()).tools}
        assert names == {"run", "put_file", "get_file", "list_files", "variables", "reset"}, names
        await run("xs = []")
        await asyncio.gather(*(run(f"xs = xs + [{n}]") for n in range(8)))
        assert '"value":"28"' in (await run("sum(xs)")).content[0].text
        text, picture = (await run(PLOT)).content
        assert len(text.text) < 1000, text
        assert picture.mime_type == "image/png"
        assert base64.b64decode(picture.data).startswith(b"\x89PNG")


async def both():
    await asyncio.gather(main("auto"), main("legacy"))


asyncio.run(both())

"""The official MCP client for Python, against testdata/shapes.py: URL, or a command."""

import asyncio
import os
import sys
from pathlib import Path

import httpx2
from mcp import Client, StdioServerParameters, stdio_client
from mcp.client.streamable_http import streamable_http_client


def transport(target, *args):
    if args:
        return stdio_client(StdioServerParameters(command=target, args=args, env=dict(os.environ)))
    headers = {"Authorization": f"Bearer {os.environ['TOKEN']}"}
    http = httpx2.AsyncClient(headers=headers, timeout=60, trust_env=False)
    return streamable_http_client(target, http_client=http)


async def until(fact):
    while not fact():  # noqa: ASYNC110  it's another process's
        await asyncio.sleep(0.01)


async def main():
    async with Client(transport(*sys.argv[1:])) as client:

        async def result(tool, **arguments):
            answer = await client.call_tool(tool, arguments)
            assert not answer.is_error, answer
            return answer.structured_content["result"]

        tools = {t.name: t for t in (await client.list_tools()).tools}
        assert tools["add"].annotations.idempotent_hint
        assert await result("add", a=2**53) == 2**53 + 1
        assert (await result("grow", tree={"name": "a"}))["children"][0]["name"] == "a"
        assert await result("odd", value=await result("odd")) == await result("odd")
        assert len(await result("count", n=3)) == 3
        first = (await client.call_tool("visit", {"snakepit_session": "new"})).structured_content
        assert first["result"] == 1
        assert await result("visit", snakepit_session=first["snakepit_session"]) == 2
        assert (await client.call_tool("picture", {"size": 4})).content[0].mime_type == "image/png"
        assert "$.a" in (await client.call_tool("add", {"a": "x"})).content[0].text
        path = Path.cwd() / "waits"
        waiting = asyncio.create_task(result("wait", path=str(path)))
        await until(path.exists)
        waiting.cancel()
        await until(lambda: not path.exists())


if __name__ == "__main__":
    asyncio.run(main())

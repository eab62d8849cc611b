"""The official MCP client for Python, against testdata/notebook.py: URL, or a command."""

import asyncio
import json
import sys

from mcp import Client, MCPError, types
from mcp_client import transport


async def refusal(request):
    try:
        result = await request
    except MCPError as e:
        return str(e)
    raise AssertionError(result)


async def pictures(client):
    tools = {t.name: t for t in (await client.list_tools()).tools}
    assert not any(name.startswith(("snakepit", "note", "review")) for name in tools), tools
    hints = tools["report"].annotations
    assert (hints.title, hints.read_only_hint, hints.open_world_hint) == ("A report", True, False)
    report = await client.call_tool("report")
    text, image, table = report.content
    assert len(text.text) < 300, report
    assert report.structured_content is None, report
    assert image.mime_type == "image/png"
    assert (table.resource.mime_type, table.resource.text) == ("text/csv", "a,b\n")
    assert str(table.resource.uri).endswith("/a%20b.csv")
    assert [c.type for c in (await client.call_tool("frames")).content] == ["text", "image"] * 2
    assert [c.type for c in (await client.call_tool("scan")).content] == ["text", "image"]
    runs = [(await client.call_tool("cached")).content for _ in range(8)]
    assert len({made.text for made, _, _ in runs}) < 8  # each worker has a cache
    assert {(entries.text, image.type) for _, entries, image in runs} == {("0", "image")}
    assert [c.type for c in (await client.call_tool("batched", {"n": 1})).content] == ["image"]


async def resources(client):
    assert [str(r.uri) for r in (await client.list_resources()).resources] == ["notes://index"]
    (index,) = (await client.read_resource("notes://index")).contents
    assert (index.text, index.mime_type) == ("# Notes", "text/markdown")
    for uri, want in {
        "notes://2020/17": [2020, "17", 1, False],
        "notes://2020/a/caf%C3%A9,b?raw=true&page=2": [2020, "a/café,b", 2, True],
    }.items():
        got = json.loads((await client.read_resource(uri)).contents[0].text)
        assert got == want, got
    assert "no such note" in await refusal(client.read_resource("notes://1999/a"))
    assert "$.year" in await refusal(client.read_resource("notes://May/a"))
    assert "segment .." in await refusal(client.read_resource("notes://2020/a%2F..%2Fb"))
    (template,) = (await client.list_resource_templates()).resource_templates
    note = types.ResourceTemplateReference(type="ref/resource", uri=template.uri_template)
    found = (await client.complete(note, {"name": "path", "value": "a"}, {"year": "7"})).completion
    assert (found.values[0], len(found.values), found.total) == ("a7", 100, 150)


async def prompts(client):
    (prompt,) = (await client.list_prompts()).prompts
    assert [a.name for a in prompt.arguments] == ["text", "lines", "tone"]
    got = await client.get_prompt("review", {"text": "1", "lines": "[2, 3]"})
    text, image, reply = got.messages
    assert (text.content.text, image.content.type, reply.role) == ("1 5 kind", "image", "assistant")
    review = types.PromptReference(type="ref/prompt", name="review")
    found = await client.complete(review, {"name": "tone", "value": "B"})
    assert found.completion.values == ["blunt"]


async def main(mode):
    lines, form = [], {"size": "large"}

    async def log(params):
        lines.append(params.data)

    async def answer(_context, params):
        if params.message == "Sure?":
            return types.ElicitResult(action="decline")
        return types.ElicitResult(action="accept", content=form)

    callbacks = {"logging_callback": log, "elicitation_callback": answer}
    async with Client(transport(*sys.argv[1:]), mode=mode, log_level="info", **callbacks) as client:
        assert (client.protocol_version >= "2026") == (mode == "auto")
        assert (client.server_info.name, client.instructions) == ("notes", "Be brief.")
        await pictures(client)
        await resources(client)
        await prompts(client)
        await client.call_tool("chatter", {"word": mode})
        got = await client.call_tool("order")
        assert got.content[0].text == "1 LARGE: decline", got
        assert lines == [f"{mode} {n}" for n in range(20)], lines
        form["size"] = "huge"
        assert "doesn't fit the form" in (await client.call_tool("order")).content[0].text


async def both():
    await asyncio.gather(main("auto"), main("legacy"))


asyncio.run(both())

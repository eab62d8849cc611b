"""FastAPI, FastMCP and Snakepit's two doors. Each gives a call's JSON, REFUSED or FAILED."""

import functools
import inspect
import json
from collections.abc import Callable
from typing import Annotated, Any, get_args

import fastapi
import fastmcp
import httpx
from anyio.from_thread import BlockingPortal
from cases import CASES
from cases.calls import FAILED, REFUSED
from fastapi.testclient import TestClient
from pydantic.fields import FieldInfo


def _outcome(response: Any) -> Any:
    if response.status_code == 200:
        return response.json()
    return {422: REFUSED, 500: FAILED}[response.status_code]


class FastAPI:
    """An application with a route for each case, whose body is the object of arguments."""

    def __init__(self) -> None:
        app = fastapi.FastAPI()
        for name, case in CASES.items():
            app.post(f"/{name}")(_with_body(case.function))
        self._client = TestClient(app, raise_server_exceptions=False)

    def call(self, name: str, arguments: dict[str, Any]) -> Any:
        parameters = inspect.signature(CASES[name].function).parameters.values()
        in_url = {p.name for p in parameters if _is_marked(p, fastapi.params.Query)}
        query = {key: value for key, value in arguments.items() if key in in_url}
        body = {key: value for key, value in arguments.items() if key not in in_url}
        return _outcome(self._client.post(f"/{name}", params=query, json=body))


def _with_body(function: Callable[..., Any]) -> Callable[..., Any]:
    """Tells FastAPI to read the parameters from the body, where it would look in the URL."""
    endpoint = functools.wraps(function)(functools.partial(function))
    signature = inspect.signature(function)
    parameters = [_in_body(p) for p in signature.parameters.values()]
    endpoint.__signature__ = signature.replace(parameters=parameters)
    return endpoint


def _in_body(parameter: inspect.Parameter) -> inspect.Parameter:
    if _is_marked(parameter, fastapi.params.Query | fastapi.params.Body):
        return parameter
    if isinstance(parameter.default, FieldInfo):  # Body is FastAPI's Field
        body = fastapi.Body(embed=True, **parameter.default._attributes_set)  # noqa: SLF001
        body.metadata = parameter.default.metadata
        return parameter.replace(default=body)
    whole = Annotated[parameter.annotation, fastapi.Body(embed=True)]
    return parameter.replace(annotation=whole)


def _is_marked(parameter: inspect.Parameter, kind: Any) -> bool:
    return any(isinstance(part, kind) for part in get_args(parameter.annotation))


def fastmcp_client() -> fastmcp.Client:
    """Makes a server with a tool for each case, and a client for it in this process."""
    server = fastmcp.FastMCP("peer")
    for case in CASES.values():
        server.tool(case.function)
    return fastmcp.Client(server)


class FastMCP:
    """FastMCP's server, as its own client sees it."""

    def __init__(self, portal: BlockingPortal, client: fastmcp.Client) -> None:
        self._portal, self._client = portal, client
        self._schemas = {t.name: t.output_schema or {} for t in portal.call(client.list_tools)}

    def call(self, name: str, arguments: dict[str, Any]) -> Any:
        try:
            answer = self._portal.call(self._client.call_tool_mcp, name, arguments)
        except RuntimeError:  # the client has found that the result doesn't fit the schema
            return FAILED
        if answer.is_error:
            return REFUSED if f"for call[{name}]" in answer.content[0].text else FAILED
        if answer.structured_content is None:
            return json.loads(answer.content[0].text) if answer.content else None
        is_wrapped = self._schemas[name].get("x-fastmcp-wrap-result")
        return answer.structured_content["result"] if is_wrapped else answer.structured_content


class Host:
    """A running Snakepit host that serves adapter.py."""

    def __init__(self, url: str, token: str) -> None:
        headers = {"Authorization": f"Bearer {token}", "Accept": "application/json"}
        self._client = httpx.Client(base_url=url, headers=headers, timeout=60, trust_env=False)
        self._openapi = self._client.get("/openapi.json").json()
        self._tools = {t["name"]: t for t in self._mcp("tools/list", {})["tools"]}

    def over_http(self, name: str, arguments: dict[str, Any]) -> Any:
        return _outcome(self._client.post(f"/v1/tools/{name}", json=arguments))

    def over_mcp(self, name: str, arguments: dict[str, Any]) -> Any:
        answer = self._mcp("tools/call", {"name": name, "arguments": arguments})
        if answer.get("isError"):
            return REFUSED if "invalid_arguments" in answer["content"][0]["text"] else FAILED
        return answer["structuredContent"]["result"]

    def http_schema(self, name: str) -> dict[str, Any]:
        """Gives the schema of a tool's result, from the OpenAPI document."""
        response = self._openapi["paths"][f"/v1/tools/{name}"]["post"]["responses"]["200"]
        schema = response["content"]["application/json"].get("schema", {})
        return schema | {"components": self._openapi["components"]}

    def mcp_schema(self, name: str) -> dict[str, Any]:
        """Gives the schema of a tool's structured content."""
        return self._tools[name].get("outputSchema", {})

    def _mcp(self, method: str, parameters: dict[str, Any]) -> Any:
        revision = "2026-07-28"  # it needs no handshake
        meta = {
            "io.modelcontextprotocol/protocolVersion": revision,
            "io.modelcontextprotocol/clientCapabilities": {},
        }
        headers = {
            "Accept": "application/json, text/event-stream",
            "Mcp-Protocol-Version": revision,
            "Mcp-Method": method,
        }
        if "name" in parameters:
            headers["Mcp-Name"] = parameters["name"]
        body = {"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters | {"_meta": meta}}
        text = self._client.post("/mcp", json=body, headers=headers).raise_for_status().text
        events = [line[5:] for line in text.split("\n") if line.startswith("data:")]
        return json.loads(events[-1] if events else text)["result"]

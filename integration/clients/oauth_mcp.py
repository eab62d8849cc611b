"""The official MCP client signs in by OAuth, knowing only the URL, and prints who it is."""

import asyncio
import sys

import httpx2
from mcp import Client
from mcp.client.auth import OAuthClientProvider
from mcp.client.streamable_http import streamable_http_client
from mcp.shared.auth import AuthorizationCodeResult, OAuthClientMetadata


class User:
    """Stands for the client's storage and for its user's browser."""

    tokens = client_info = grant = None

    async def get_tokens(self):
        return self.tokens

    async def set_tokens(self, tokens):
        self.tokens = tokens

    async def get_client_info(self):
        return self.client_info

    async def set_client_info(self, client_info):
        self.client_info = client_info

    async def visit(self, url):
        async with httpx2.AsyncClient(trust_env=False) as browser:
            answer = await browser.get(url)
        self.grant = httpx2.URL(answer.headers["location"]).params

    async def come_back(self):
        return AuthorizationCodeResult(**self.grant)


async def main(url):
    user = User()
    metadata = OAuthClientMetadata(redirect_uris=["http://localhost/callback"])
    auth = OAuthClientProvider(url, metadata, user, user.visit, user.come_back)
    http = httpx2.AsyncClient(auth=auth, timeout=60, trust_env=False)
    async with Client(streamable_http_client(url, http_client=http)) as client:
        answer = await client.call_tool("who", {})
        sys.stdout.write(answer.structured_content["result"])


asyncio.run(main(sys.argv[1]))

"""The Python client behind the manual's recipe for nginx."""

import contextlib
import subprocess
from pathlib import Path

import pytest
from hosts import Host, free_address, until
from snakepit import Client, errors

NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http {
    access_log off;
    client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t;
    uwsgi_temp_path t; scgi_temp_path t;
    server { listen %s http2; %s }
}"""


def test_the_manuals_nginx_passes_calls_below_a_sub_path(tmp_path):
    page = (Path(__file__).parents[2] / "docs" / "http.md").read_text()
    recipe = "".join(part.partition("```")[0] for part in page.split("```nginx")[1:3])
    address, file = free_address(), tmp_path / "nginx.conf"
    url = f"http://{address}/tools"
    with Host(http_public_url=url) as host, contextlib.ExitStack() as ending:
        file.write_text(NGINX % (address, recipe.replace("127.0.0.1:8080", host.http)))
        command = ["nginx", "-p", tmp_path, "-c", file, "-e", "stderr"]
        ending.callback(ending.enter_context(subprocess.Popen(command)).terminate)
        until((tmp_path / "nginx.pid").exists)
        client = Client(url + "/", token=host.output("token", "create", "a"), timeout=60)
        assert client.call("add", a=1, b=2) == 3
        assert list(client.stream("count", to=3)) == [0, 1, 2]
        assert client.call("size", blocks=[bytes(1 << 20)] * 2) == 2 << 20
        with pytest.raises(errors.NotFoundError):
            client.call("evaluate", code="NotFoundError('x' * 100_000)")
        with pytest.raises(errors.DeniedError):
            Client(url, token="wrong").call("add")

"""Uses the client that openapi-python-client has made of the document of testdata/shapes.py."""

import os
import sys

from shapes_client import AuthenticatedClient, models
from shapes_client.api.default import add, count, grow, picture

client = AuthenticatedClient(sys.argv[1], os.environ["TOKEN"], httpx_args={"trust_env": False})
assert add.sync(client=client, body=models.AddBody(a=2, b=3)) == 5
assert add.sync(client=client, body=models.AddBody(a="x")).path == "$.a"
tree = grow.sync(client=client, body=models.GrowBody(tree=models.Tree(name="a")))
assert tree.children[0].name == "a"
assert len(count.sync(client=client, body=models.CountBody(n=2))) == 2
assert picture.sync(client=client, body=models.PictureBody(size=4)).payload.read(4) == b"\x89PNG"

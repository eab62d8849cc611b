"""Writes the zone of the pod's Node into a file. It's the init container of `zoneFrom: node`."""

import http.client
import json
import os
import ssl
import sys
from pathlib import Path

LABEL = "topology.kubernetes.io/zone"


def zone_of(node: str, account: Path) -> str:
    """Ask the API server, with the token and the authority in the folder `account`."""
    context = ssl.create_default_context(cafile=account / "ca.crt")
    # From Python 3.13 on, the default demands extensions that older clusters' certificates lack.
    # The chain and the server's name are verified without this flag too.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    server = http.client.HTTPSConnection(
        os.environ["KUBERNETES_SERVICE_HOST"],
        int(os.environ["KUBERNETES_SERVICE_PORT"]),
        context=context,
        timeout=30,
    )
    server.request(
        "GET",
        f"/api/v1/nodes/{node}",
        headers={"Authorization": "Bearer " + (account / "token").read_text()},
    )
    response = server.getresponse()
    if response.status != http.HTTPStatus.OK:
        sys.exit(f"the API server doesn't show the Node {node}: {response.read().decode()}")
    labels = json.load(response)["metadata"].get("labels", {})
    if LABEL not in labels:
        sys.exit(f"the Node {node} has no label {LABEL}: add it, or remove the value zoneFrom")
    return labels[LABEL]


Path(sys.argv[2]).write_text(zone_of(os.environ["NODE_NAME"], Path(sys.argv[1])) + "\n")

import pytest
from hosts import Host, Log


@pytest.fixture(scope="session")
def host():
    with Host(max_payload="8MiB") as running:
        yield running


@pytest.fixture(scope="session")
def token(host):
    return host.output("token", "create", "shop")


@pytest.fixture
def log(tmp_path):
    made = Log(tmp_path / "log")
    yield made
    made.open_gate()

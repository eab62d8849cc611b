"""Ray Serve's multiplexing of models, for BenchmarkKeys: multiplexing.py FOLDER <TENANTS.

It reads the tenants of all calls as a JSON list, and writes the loads and seconds to
FOLDER/ray.json. The callers use a handle, which is Serve's quickest way in, and a load leaves its
replica free for other calls.
"""

import asyncio
import json
import sys
import time
from pathlib import Path
from typing import Any

from executors import keep_ray_local

REPLICAS, KEEP, CALLERS, LOAD = 4, 5, 16, 0.2


def deploy(folder: str) -> Any:
    keep_ray_local(folder)
    import ray  # noqa: PLC0415  it reads the environment when it's imported
    from ray import serve  # noqa: PLC0415

    @serve.deployment(num_replicas=REPLICAS, ray_actor_options={"num_cpus": 0})
    class Tenants:
        @serve.multiplexed(max_num_models_per_replica=KEEP)
        async def model(self, _tenant: str) -> list[int]:
            await asyncio.sleep(LOAD)
            return [0]

        async def __call__(self) -> bool:
            uses = await self.model(serve.get_multiplexed_model_id())
            uses[0] += 1
            return uses[0] == 1

    ray.init("local", include_dashboard=False, log_to_driver=False, _temp_dir=f"{folder}/ray")
    quiet = {"enable_access_log": False}
    serve.start(proxy_location="Disabled", logging_config=quiet)
    return serve.run(Tenants.bind(), route_prefix=None, logging_config=quiet)


async def measure(handle: Any, tenants: list[str]) -> dict[str, float]:
    handles = {name: handle.options(multiplexed_model_id=name) for name in set(tenants)}
    left = iter(tenants)

    async def call() -> int:
        return sum([await handles[tenant].remote() for tenant in left])

    began = time.perf_counter()
    loads = await asyncio.gather(*(call() for _ in range(CALLERS)))
    return {"loads": sum(loads), "seconds": time.perf_counter() - began}


def main(folder: str) -> None:
    tenants = json.load(sys.stdin)
    figures = asyncio.run(measure(deploy(folder), tenants))
    Path(folder, "ray.json").write_text(json.dumps(figures))


if __name__ == "__main__":
    main(*sys.argv[1:])

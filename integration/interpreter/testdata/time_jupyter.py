"""Prints, in nanoseconds, how long new ipykernels take for a first cell, and then for a small one.

Usage: time_jupyter.py KERNELS FIRST_CELL SMALL_CELL
"""

import json
import sys
import tempfile
import time

from jupyter_client.manager import KernelManager

kernels, first_cell, small_cell = sys.argv[1:]
first, small = [], []
for _ in range(int(kernels)):
    with tempfile.TemporaryDirectory() as folder:
        began = time.perf_counter_ns()
        manager = KernelManager(transport="ipc", ip=f"{folder}/kernel")
        manager.start_kernel(stdout=sys.stderr)
        client = manager.client()
        try:
            client.start_channels()
            client.wait_for_ready(120)
            for times, cell in [(first, first_cell)] + [(small, small_cell)] * 5:
                reply = client.execute_interactive(cell, timeout=120, output_hook=lambda _: None)
                times.append(time.perf_counter_ns() - began)
                if reply["content"]["status"] != "ok":
                    sys.exit(f"the cell has failed: {reply['content']}")
                time.sleep(0.2)
                began = time.perf_counter_ns()
        finally:
            client.stop_channels()
            manager.shutdown_kernel(now=True)
json.dump({"first": first, "small": small}, sys.stdout)

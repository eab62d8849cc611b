# Prints what this Python has of the SDK, as JSON. It must run on any Python.
# ruff: noqa: UP031, SLF001, BLE001
import json
import sys

found = {"version": "%d.%d.%d" % sys.version_info[:3], "old": sys.version_info < (3, 11)}
if not found["old"]:
    import importlib.metadata
    import os
    import sysconfig

    def version(name):
        try:
            return importlib.metadata.version(name)
        except importlib.metadata.PackageNotFoundError:
            return ""

    try:
        with open(os.path.join(sys.prefix, "pyvenv.cfg"), encoding="utf-8") as config:
            found["uv"] = any(line.startswith("uv =") for line in config)
    except OSError:
        found["uv"] = False
    found["free_threaded"] = bool(sysconfig.get_config_var("Py_GIL_DISABLED"))
    found["sdk"] = version("snakepit-sdk")
    found["other"] = version("snakepit")
    found["pip"] = version("pip") != ""
    found["pydantic"] = version("pydantic")
    found["pins"] = [n + "==" + version(n) for n in ("protobuf", "grpcio") if version(n)]
    if found["sdk"]:
        installed = importlib.metadata.distribution("snakepit-sdk")
        found["program"] = any(file.name == "snakepit" for file in installed.files or ())
        origin = installed.read_text("direct_url.json")
        found["editable"] = json.loads(origin or "{}").get("dir_info", {}).get("editable", False)
    try:
        import snakepit._worker

        found["folder"] = os.path.dirname(snakepit._worker.__file__)
    except BaseException as error:  # another project's code can raise anything
        found["fault"] = ("%s: %s" % (type(error).__name__, error))[:500]
sys.stdout.write("\n" + json.dumps(found) + "\n")

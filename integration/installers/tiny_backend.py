"""Writes wheels. It's also the build backend that the tests' projects get from the index."""

import tomllib
import zipfile
from pathlib import Path


def write_wheel(folder, name, version, files, requires=(), extras=None):
    stem = f"{name.replace('-', '_')}-{version}"
    about = ["Metadata-Version: 2.1", f"Name: {name}", f"Version: {version}"]
    about += [f"Requires-Dist: {requirement}" for requirement in requires]
    for extra, content in (extras or {}).items():
        about.append(f"Provides-Extra: {extra}")
        about += [f"Requires-Dist: {requirement}; extra == '{extra}'" for requirement in content]
    files = {
        **files,
        f"{stem}.dist-info/METADATA": "\n".join(about) + "\n",
        f"{stem}.dist-info/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
    }
    record = f"{stem}.dist-info/RECORD"
    files[record] = "".join(f"{file},,\n" for file in [*files, record])
    Path(folder).mkdir(parents=True, exist_ok=True)
    path = Path(folder, f"{stem}-py3-none-any.whl")
    with zipfile.ZipFile(path, "w") as wheel:
        for file, text in files.items():
            entry = zipfile.ZipInfo(file)
            entry.external_attr = (0o100755 if "/scripts/" in file else 0o100644) << 16
            wheel.writestr(entry, text)
    return path


def build(folder, files):
    project = tomllib.loads(Path("pyproject.toml").read_text())["project"]
    requires = project.get("dependencies", [])
    if "dependencies" in project.get("dynamic", ()):
        requires = Path("requirements.txt").read_text().split()
    return write_wheel(folder, project["name"], project.get("version", "1"), files, requires).name


def build_wheel(folder, *_, **__):
    """[tool.tiny] names folders whose files it copies, and files from which it makes a module."""
    told = options()
    copied = [
        *Path().glob("*.py"),
        *(f for g in told.get("copy", ()) for f in Path(g).rglob("*.*")),
    ]
    files = {file.name: file.read_text() for file in copied}
    return build(folder, files | compiled("compile"))


def build_editable(folder, *_, **__):
    """The option compile_in_place writes the module into the project."""
    for name, text in compiled("compile_in_place").items():
        Path(name).write_text(text)
    return build(folder, {f"{Path.cwd().name}.pth": f"{Path.cwd()}\n", **compiled("compile")})


def options():
    return tomllib.loads(Path("pyproject.toml").read_text()).get("tool", {}).get("tiny", {})


def compiled(option):
    source = options().get(option)
    return {"made.py": f"WORD = {Path(source).read_text()!r}"} if source else {}

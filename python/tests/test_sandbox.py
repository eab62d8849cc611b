"""The sandbox refuses what the manual says, at each level, and leaves ordinary work alone."""

import errno
import json
import os
import shutil
import struct
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Iterator
from pathlib import Path

import pytest

import plainuser

if sys.platform != "linux":
    pytest.skip("only Linux has a sandbox", allow_module_level=True)

from snakepit._sandbox import bpf, layers, leftovers, policy, readable, seccomp, syscalls
from snakepit._sandbox.selftest.actions import ACTIONS, GROUPS

MANUAL = Path(__file__).parents[2] / "docs/reference/sandbox.md"
MANUAL_INTRODUCTION = """\
# Forbidden actions

Code in [a sandbox](../security.md#the-sandbox) can do none of these {count} actions. A test does
each of them without a sandbox, where it works, and at each level, where it fails.
`snakepit doctor` does the same on your machine for each pool with a sandbox. Both aim only at
files, sockets and processes that they have made for that.

This page is written by `SNAKEPIT_TEST_UPDATE=1 pytest python/tests/test_sandbox.py -k manual`.
"""
LEVELS = pytest.mark.parametrize("namespaces", ["off", "required"])

PRELUDE = """
import errno, os, signal, subprocess, sys, tempfile, threading
from pathlib import Path
from snakepit._sandbox import bpf, confine, layers, policy

def refusal(action):
    try:
        action()
    except OSError as e:
        return errno.errorcode[e.errno]

def confined(work, **fields):
    '''Runs work as the interpreter runs a cell, and prints its result or the sandbox's error.'''
    with tempfile.TemporaryDirectory() as private:
        for name in "files", "tmp":
            Path(private, name).mkdir()
        given = policy.Policy(Path(private), **fields)
        if os.fork() == 0:
            try:
                level = confine.enter(given, [1, 2])
            except policy.SandboxError as e:
                print(e, flush=True)
                os._exit(0)
            if os.fork() == 0:
                confine.narrow(given, level)
                print(work(), flush=True)
                os._exit(0)
            os._exit(os.wait()[1] >> 8)
        os.wait()
"""


@pytest.fixture(scope="module")
def user() -> Iterator[plainuser.PlainUser]:
    with tempfile.TemporaryDirectory(prefix="sp-") as folder:
        yield plainuser.prepare(Path(folder))


def run(user: plainuser.PlainUser, code: str) -> str:
    command = [user.python, "-c", PRELUDE + textwrap.dedent(code)]
    done = subprocess.run(  # noqa: S603
        command, capture_output=True, text=True, timeout=120, check=False, **user.options()
    )
    if "this system refuses them" in done.stdout + done.stderr and "feign" not in code:
        pytest.skip("this system gives a plain user no namespaces")
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.strip()


@LEVELS
@pytest.mark.parametrize("supervised", [False, True])
@pytest.mark.parametrize("abi", [0, 1])
def test_each_forbidden_action_works_outside_and_fails_inside(user, namespaces, supervised, abi):
    code = f"""
        from snakepit._sandbox.selftest import trial
        trial.report({namespaces!r}, supervised={supervised}, newest_abi={abi})
    """
    outcome = json.loads(run(user, code))
    assert outcome["allowed"] == []
    # A container's own filter or a file system may refuse these without a sandbox too.
    optional = {*GROUPS["the kernel"], "set an extended attribute", "take one of its descriptors"}
    optional |= {"watch its folder", "list the host's mounts there"}
    assert set(outcome["untried"]) <= optional
    assert len(outcome["refused"]) >= 40


def test_the_manual_lists_exactly_the_actions_that_are_tried():
    page = MANUAL_INTRODUCTION.format(count=len(ACTIONS))
    for group, actions in GROUPS.items():
        page += f"\n## {group.capitalize()}\n\n"
        page += "".join(f"- {action}\n" for action in actions)
    if os.environ.get("SNAKEPIT_TEST_UPDATE"):
        MANUAL.write_text(page)
    assert MANUAL.read_text() == page, "stale: run this test with SNAKEPIT_TEST_UPDATE=1"


@LEVELS
@pytest.mark.parametrize("abi", [0, 1])
@pytest.mark.slow
def test_ordinary_work_is_possible(user, namespaces, abi):
    code = f"""
        def work():
            import asyncio, shutil, sqlite3
            Path("a").write_text("text")
            os.mkdir("folder")
            Path("e").touch()
            shutil.copy2("a", "folder/b")
            shutil.move("folder/b", Path.home() / "c")
            with sqlite3.connect("d.db") as db:
                db.execute("create table t (x)")
            asyncio.run(asyncio.to_thread(tempfile.mkstemp))
            child = [sys.executable, "-c", "import snakepit; print(open('a').read())"]
            shell = subprocess.check_output("cat ~/c > /dev/null && touch f && ls", shell=True)
            return subprocess.check_output(child).split() + shell.split()
        confined(work, namespaces={namespaces!r}, newest_abi={abi})
    """
    assert run(user, code) == "[b'text', b'a', b'd.db', b'e', b'f', b'folder']"


@LEVELS
@pytest.mark.parametrize("abi", [0, 5])
def test_a_cell_cannot_signal_its_supervisor(user, namespaces, abi):
    code = f"""
        def work():
            return refusal(lambda: os.kill(os.getppid(), signal.SIGKILL)) or os.getppid()
        confined(work, namespaces={namespaces!r}, newest_abi={abi})
    """
    # Before Linux 6.12 the call succeeds, but the kernel drops a SIGKILL for process 1.
    is_scoped = layers.scopes_signals(policy.Policy(Path("/none"), newest_abi=abi))
    assert run(user, code) == ("EPERM" if is_scoped or namespaces == "off" else "1")


@LEVELS
def test_descriptors_and_variables_of_the_worker_are_dropped(user, namespaces):
    code = f"""
        os.environ.update(SNAKEPIT_WORKER_ARGS="a", PLUGIN_MIN_PORT="1", SNAKEPIT_WORKER_TOKEN="t")
        reader, writer = os.pipe()
        os.write(writer, b"secret")
        def work():
            return os.read(reader, 6), [n for n in os.environ if n.startswith(("SNAKE", "PLUGIN"))]
        confined(work, namespaces={namespaces!r})
    """
    assert run(user, code) == "(b'', ['SNAKEPIT_WORKER_TOKEN'])"


def test_files_from_before_the_namespaces_keep_their_modes_and_times(user):
    with tempfile.TemporaryDirectory(prefix="sp-") as folder:
        # The user's own Python, as with uv or conda.
        program = Path(shutil.copy(user.python, folder))
        for path in Path(folder), program:
            os.chown(path, user.uid, -1)
            path.chmod(0o755)
        before = program.stat()
        code = """
            def work():
                os.chmod("/proc/self/exe", 0o700)
                os.utime("/proc/self/exe", (0, 0))
                Path("script").touch()
                os.chmod("script", 0o755)
                return os.access("script", os.X_OK), os.fstatvfs(0).f_flag & os.ST_RDONLY
            confined(work, namespaces="required")
        """
        command = [user.python, "-c", PRELUDE + textwrap.dedent(code)]
        assert run(user, f"os.execv({str(program)!r}, {command!r})") == "(True, 1)"
        assert (program.stat().st_mode, program.stat().st_mtime) == (
            before.st_mode,
            before.st_mtime,
        )


def test_open_file_of_the_workers_own_folder_is_no_leftover(tmp_path):
    private = tmp_path / "private"
    private.mkdir()
    with (private / "stacks").open("w") as own, (tmp_path / "other").open("w") as other:
        os.fchmod(own.fileno(), 0o621)
        os.fchmod(other.fileno(), 0o612)
        assert leftovers.find(private).modes & {0o621, 0o612} == {0o612}


def test_namespaces_count_only_the_sandboxs_own_threads(user):
    code = """
        def work():
            for started in range(64):
                try:
                    threading.Thread(target=threading.Event().wait, daemon=True).start()
                except RuntimeError:
                    return started
        confined(work, namespaces="required", processes=16)
    """
    assert run(user, code) == "13"  # beside the cell, its supervisor, and the process that waits


@LEVELS
def test_only_the_modules_of_an_applications_folder_are_readable(user, namespaces):
    code = f"""
        with tempfile.TemporaryDirectory() as folder:
            app = Path(folder)
            for name in "one.py", "two/__init__.py", "two/model.bin", ".env", "data/token":
                (app / name).parent.mkdir(exist_ok=True)
                (app / name).touch()
            def work():
                import one, two
                (app / "two/model.bin").read_bytes()
                actions = (app / ".env").open, (app / "data/token").open, (app / "data").iterdir
                return all(refusal(lambda: list(action())) for action in actions)
            confined(work, namespaces={namespaces!r}, code=(folder,), closed=(folder + "/data",))
    """
    assert run(user, code) == "True"


@LEVELS
def test_a_link_among_the_modules_opens_nothing_further(user, namespaces):
    code = f"""
        with tempfile.TemporaryDirectory() as top:
            app = Path(top, "app")
            files = "..1/mapped.py", "plain.py", ".env", "data/marker", "data/bundle/other.py"
            for name in *files, "../away/__init__.py", "../public/shared.py":
                (app / name).parent.mkdir(parents=True, exist_ok=True)
                (app / name).touch()
            links = dict(
                mapped="..data/mapped.py", alias="plain.py", shared="../public/shared.py",
                env=".env", marker="data/marker", other="data/bundle/other.py", loop="loop.py",
                outside="../away/__init__.py", chain="marker.py",
            )
            for name, target in links.items():
                (app / (name + ".py")).symlink_to(target)
            (app / "..data").symlink_to("..1")
            (app / "away").symlink_to("../away")
            def work():
                names = [*(name + ".py" for name in links), "away/__init__.py"]
                return [name for name in names if not refusal((app / name).read_bytes)]
            paths = dict(code=(str(app),), closed=(str(app / "data"),), read=(top + "/public",))
            confined(work, namespaces={namespaces!r}, **paths)
    """
    assert run(user, code) == "['mapped.py', 'alias.py', 'shared.py']"


def test_an_adapter_may_be_a_link_but_not_into_the_hosts_folders(tmp_path):
    given = policy.Policy(tmp_path / "private", closed=(str(tmp_path / "data"),))
    for number, (folder, target, is_allowed) in enumerate([
        ("app", "releases/2", True), ("data/bundles/1", "data/bundles/1/v2", True),
        ("app", "data/bundles/1", False), ("data/bundles/1", "data/bundles/2", False),
        (".", "data", False), ("app", "snakepit-scratch-A/files", False),
    ]):  # fmt: skip
        link = tmp_path / folder / f"adapter{number}.py"
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(tmp_path / target / "real.py")
        if is_allowed:
            assert readable.folders_of_adapter(given, link)[1] == str(tmp_path / target)
        else:
            with pytest.raises(policy.SandboxError, match="leads into the host's"):
                readable.folders_of_adapter(given, link)


@pytest.mark.parametrize(
    ("call", "namespaces", "said"),
    [
        ("landlock_create_ruleset", "off", "the sandbox needs Landlock"),
        ("seccomp", "off", "the sandbox needs seccomp"),
        ("unshare", "required", "sandbox.namespaces is required, and this system refuses them"),
        ("mount", "required", "sandbox.namespaces is required, and this system refuses them"),
        ("mount", "auto", "EACCES"),  # as on Ubuntu, where the process gets Landlock alone
    ],
)
def test_a_missing_layer_is_named(user, call, namespaces, said):
    code = f"""
        from snakepit._sandbox import syscalls
        syscalls.call("prctl", syscalls.PR_SET_NO_NEW_PRIVS, 1)
        bpf.install([bpf.Rule({call!r}, errno.ENOSYS)])  # feign a kernel without it
        confined(lambda: refusal(lambda: os.listdir("/")), namespaces={namespaces!r})
    """
    assert run(user, code).startswith(said)


def test_a_process_with_threads_is_refused(user):
    code = """
        threading.Thread(target=threading.Event().wait, daemon=True).start()
        try:
            layers.apply(policy.Policy(Path("/none"), namespaces="off"), layers.Needs())
        except policy.SandboxError as e:
            print(e)
    """
    assert run(user, code).startswith("the process has 2 threads")


def test_a_readable_folder_may_not_contain_what_is_closed(tmp_path):
    (tmp_path / "app/package").mkdir(parents=True)
    (tmp_path / "app/package/__init__.py").touch()
    (tmp_path / "link").symlink_to("app")
    private, closed = tmp_path / "temp/private", (str(tmp_path / "app/package/data"),)
    for read, code in ([tmp_path / "link"], []), ([], [str(tmp_path / "app")]):
        with pytest.raises(policy.SandboxError, match=r"and with it the host's .*package/data"):
            readable.find(policy.Policy(private, tuple(map(str, read)), closed), code)
    with pytest.raises(policy.SandboxError, match=r"and with it the host's .*temp"):
        readable.find(policy.Policy(private, (str(tmp_path),)))
    with pytest.raises(policy.SandboxError, match="which doesn't exist"):
        readable.find(policy.Policy(private, (str(tmp_path / "missing"),)))


@pytest.mark.parametrize("text", ['{"network": true}', "[]", "{"])
def test_a_policy_that_is_not_understood_is_refused(monkeypatch, text):
    monkeypatch.setenv(policy.VARIABLE, text)
    with pytest.raises(policy.SandboxError, match="can't read the sandbox's policy"):
        policy.from_environment()


def verdict(program: bytes, architecture: int, number: int, *arguments: int) -> int | None:
    """Runs a filter as the kernel does; gives the errno, or None for a call that may run."""
    data = struct.pack("<IIQ6Q", number, architecture, 0, *arguments, *[0] * (6 - len(arguments)))
    instructions, at, held = list(struct.iter_unpack("HBBI", program)), 0, 0
    while True:
        code, if_true, if_false, value = instructions[at]
        at += 1
        match code:
            case 0x20:
                held = struct.unpack_from("<I", data, value)[0]
            case 0x54:
                held &= value
            case 0x15:
                at += if_true if held == value else if_false
            case 0x35:
                at += if_true if held >= value else if_false
            case _:
                return None if value == 0x7FFF0000 else value & 0xFFFF


@pytest.mark.parametrize(
    ("machine", "read", "connect", "socket"), [("x86_64", 0, 42, 41), ("aarch64", 63, 203, 198)]
)
def test_the_filter_fits_both_architectures(machine, read, connect, socket):
    rules = [*seccomp.always(), *seccomp.no_metadata(), *seccomp.no_truncation()]
    program, own = bpf.assemble(rules, machine), syscalls.AUDIT_ARCHITECTURES[machine]
    assert verdict(program, own, read) is None
    assert verdict(program, own, connect) == errno.EPERM
    assert verdict(program, own, socket, 1, 1 | 0o2000000) is None
    assert verdict(program, own, socket, 2 | 1 << 32, 1) == errno.EPERM
    mmap, clone = syscalls.number("mmap", machine), syscalls.number("clone", machine)
    for size, error in (4096, None), (1 << 20, errno.ENOMEM), (1 << 32, errno.ENOMEM):
        assert verdict(program, own, mmap, 0, size, 3, 0x21) == error  # shared and anonymous
        assert verdict(program, own, mmap, 0, size, 3, 0x22) is None
    assert verdict(program, own, clone, 0x10D00) is None  # a thread
    assert verdict(program, own, clone, 0x10900) == errno.EPERM  # with descriptors of its own
    assert verdict(program, own, 0x40000000 | connect) == errno.ENOSYS  # x32
    assert verdict(program, 0x40000003, read) == errno.ENOSYS  # i386

"""Sessions of builtin:interpreter that need workers of their own to sleep and wake."""

import mmap
import os
import shutil
import sys
import threading
import time
from pathlib import Path

import numpy as np
import pytest

from interpreter_host import LANDLOCK, SEGFAULT, notebook
from test_interpreter_restores import DAMAGED
from worker_host import PATIENCE

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys"),
]


def test_frames_share_nothing_after_restores():
    with notebook(LANDLOCK) as nb:
        nb.value("""import numpy as np, pandas as pd
b = np.arange(3.0); v = b[1:]; s = pd.Series(['a', None, None, None]); size = len(set(s))
m = np.memmap('m', 'f8', 'w+', shape=3); m[:] = b
kinds = 'f8', 'O', 'Int64', 'category', 'M8[s]', 'Sparse[int]'
columns = [pd.Series(np.arange(3)).astype(kind) for kind in kinds]
columns += [pd.Series(pd.interval_range(0, 3)), pd.Series(b), pd.Series(m, copy=False)]
frames = [c.to_frame() for c in columns]; tails = [f[1:] for f in frames]
before = repr([columns, tails])""")
        nb.sleep()
        nb.sleep()
        nb.value("v[0] = 9\nfor f in frames[:5] + frames[6:]: f.iloc[1, 0] = f.iloc[0, 0]")
        assert nb.value("repr([columns, tails]) == before, b[1]") == [True, 9]
        assert nb.value("len(set(s)) == size")


@pytest.mark.parametrize("namespaces", ["auto", "off"])
def test_each_checkpoint_has_large_files_and_the_writes_to_a_mapped_one(namespaces):
    with notebook({"namespaces": namespaces}) as nb:
        nb.value("open('large', 'wb').write(bytes(9 << 20))")
        nb.save()
        nb.value("import numpy as np; m = np.memmap('m', mode='w+', shape=9 << 20); m[0] = 1")
        nb.save()
        nb.value("m[0] = 2")
        nb.sleep()
        assert nb.value("int(m[0]), len(open('large', 'rb').read())") == [2, 9 << 20]


@pytest.mark.parametrize("damaged", ["", DAMAGED], ids=["whole", "salvaged"])
def test_bytes_of_more_than_half_of_the_memory_wake(damaged):
    with notebook(LANDLOCK | {"memory": 256 << 20}) as nb:
        nb.value("one = b'ab' * (40 << 20); many = [bytes([n]) * 70_000 for n in range(256)]")
        nb.value(f"more = [bytes([n]) * (1 << 20) for n in range(40)]; text = 'é' * 2**20{damaged}")
        nb.sleep()
        check = "one.count(b'ab'), many[255][-1], more[39][-1], text.count('é')"
        assert nb.value(check) == [40 << 20, 255, 39, 1 << 20]


def test_folder_beyond_its_limit_wakes_without_its_largest_files():
    with notebook(LANDLOCK | {"folder_size": 3 << 20}) as nb:
        nb.value("for n in 0, 1, 2, 3: open(f'f{n}', 'wb').write(bytes([n]) * (n * 700_000 + 1))")
        nb.sleep()
        result = nb.run("import os; n, [open(f, 'rb').read()[-1] for f in sorted(os.listdir())]")
        assert (result.data, result.not_kept) == ([3, [0, 1, 2]], ["./f3"])
        assert any("sandbox_folder_size" in note for note in result.notes)


def test_folder_keeps_its_mode_where_changes_are_ignored():
    with notebook(LANDLOCK) as nb:
        nb.value("import os; os.mkdir('private', 0o700)")
        nb.save()
        nb.value("os.rmdir('private')")
        nb.load()
        assert nb.value("os.stat('private').st_mode & 0o777") == 0o700


@pytest.mark.parametrize(
    ("code", "wanted"),
    [
        ("from util import get\n%cd sub", "top top"),
        ("from util import get; sys.path.insert(0, 'sub')", "top top"),
        ("%cd sub\nget = __import__('util').get\n%cd ..", "sub sub"),
        ("%cd sub\nfrom util import get\n%cd ..", "sub sub"),
        ("sys.path.insert(0, 'sub'); from colorsys import get; del sys.path[0]", "sub top"),
        (
            "import colorsys as c; get = lambda: str(c.ONE_THIRD)[:3]; sys.path.insert(0, 'sub')",
            "0.3",
        ),
    ],
)
def test_module_comes_back_from_its_own_file_and_folder(code, wanted):
    with notebook(LANDLOCK) as nb:
        for folder, name in (("", "top"), ("sub/", "sub")):
            source = f"text = open('text').read()\ndef get(): return '{name} ' + text"
            nb.call("put_file", name=f"{folder}text", text=name)
            nb.call("put_file", name=f"{folder}util.py", text=source)
        nb.call("put_file", name="sub/colorsys.py", text=source)
        assert nb.value(f"import sys\n{code}\nget()") == wanted
        nb.sleep()
        nb.sleep()
        assert nb.value("get()") == wanted


def test_what_happens_after_the_last_cell_is_told_after_a_sleep():
    with notebook(LANDLOCK) as nb:
        nb.value("import asyncio; asyncio.create_task(asyncio.sleep(99)); await asyncio.sleep(0)")
        nb.value("!(until [ -e go ]; do sleep .01; done; echo failed >&2; touch out) &")
        (nb.files / "go").touch()
        deadline = time.monotonic() + PATIENCE
        while not (nb.files / "out").exists():
            assert time.monotonic() < deadline
        nb.sleep()
        nb.sleep()
        result = nb.run("1")
        assert (result.stderr, [file["name"] for file in result.files]) == (
            "failed\n",
            ["go", "out"],
        )
        assert any("tasks of asyncio" in note for note in result.notes)
        nb.sleep()
        result = nb.run("1")
        assert (result.stderr, result.files) == ("", [])


def test_variable_whose_copy_would_differ_is_named():
    with notebook(LANDLOCK) as nb:
        nb.value("import types; made, plain = types.ModuleType('a'), types.ModuleType('b')")
        nb.value("exec('n = 1\\ndef get(): return n', vars(made)); plain.n = 2")
        nb.value("import numpy\nclass Share(numpy.float64): pass\nshare = Share(0.5)")
        nb.sleep()
        result = nb.run("plain.n")
        assert (result.data, result.not_kept) == (2, ["made", "share"])


def test_own_module_that_runs_again_in_a_restore_overwrites_no_file():
    job = "import os; open('out', 'w').write('raw'); open('new', 'w')\n"
    job += "os.path.exists('in') and os.remove('in')"
    with notebook(LANDLOCK) as nb:
        nb.call("put_file", name="job.py", text=job)
        nb.value("import job, os; os.remove('new')")
        for name in ("in", "out"):
            nb.call("put_file", name=name, text="cleaned")
        nb.sleep()
        result = nb.run("open('in').read(), open('out').read()")
        assert (result.data, result.files) == (["cleaned", "cleaned"], [])
        assert any("have run again, as their files are now: job." in note for note in result.notes)
        assert any(note.endswith("has them open: 'new'.") for note in result.notes)


def test_file_is_put_back_neither_through_a_link_nor_under_a_writer():
    job = "import os; log = open('new', 'w'); log.write('head'); os.replace('new', 'log')\n"
    job += "os.path.lexists('now') and os.remove('now'); os.symlink('raw', 'now')"
    with notebook(LANDLOCK) as nb:
        nb.call("put_file", name="job.py", text=job)
        nb.call("put_file", name="raw", text="raw")
        nb.value("import job, os; job.log.write(' one')")
        nb.value("os.remove('now'); open('now', 'w').write('own')")
        nb.sleep()
        code = "job.log.write(' two'); job.log.close()\n"
        result = nb.run(code + "[open(n).read() for n in ('log', 'raw', 'now')]")
        assert result.data == ["head one two", "raw", "own"]
        assert any(note.endswith("has them open: 'log'.") for note in result.notes)


def test_expression_of_polars_with_a_cells_function_is_named():
    with notebook(LANDLOCK) as nb:
        nb.value("""import polars as pl
rate = 2; plain = pl.col('a') * 2
own = pl.col('a').map_elements(lambda a: a * rate, return_dtype=pl.Int64)""")
        nb.sleep()
        result = nb.run("pl.DataFrame({'a': [1]}).select(plain).item()")
        assert (result.data, result.not_kept) == (2, ["own"])


def test_lazy_frames_of_polars_are_kept_or_named_after_its_threads_have_run():
    with notebook(LANDLOCK) as nb:
        nb.value("""import polars as pl
df = pl.DataFrame({'a': [1, 2]}); df.group_by('a').len(); df.write_csv('q.csv')
scan = pl.scan_csv('q.csv').filter(pl.col('a').is_in([2])); both = scan.join(scan, on='a')
held = df.lazy(); mixed = held.join(scan, on='a')
chunks = pl.concat([df, df], rechunk=False).lazy().join(scan, on='a')""")
        assert nb.run(SEGFAULT).not_kept == ["held", "mixed", "chunks"]
        nb.sleep()
        assert nb.value("scan.collect().item(), both.collect().item()") == [2, 2]


def test_many_lazy_frames_of_polars_cost_no_other_variable():
    with notebook({**LANDLOCK, "memory": 1 << 30}) as nb:
        nb.value("""import polars as pl
df = pl.DataFrame({'a': [1, 2]}); df.group_by('a').len(); df.write_csv('q.csv')
scans = [pl.scan_csv('q.csv').head(n) for n in range(300)]; numbers = list(range(1_000_000))
for n in range(9): globals()[f'held{n}'] = pl.concat([df, df], rechunk=False).lazy()
column = pl.col('a')""")
        nb.sleep()
        assert nb.value("scans[1].select(column).collect().item(), len(numbers)") == [1, 1_000_000]


def test_attribute_that_cannot_be_saved_does_not_cost_its_frame():
    with notebook(LANDLOCK) as nb:
        nb.value("""import pandas as pd
good, bad = pd.Series([1]), pd.Series([2]); good.unit = 'kg'; bad.rows = (n for n in [])
lost = [good, bad.rows]; both = [pd.Series([n]) for n in (3, 4)]
both[0].rows = both[1].rows = bad.rows""")
        nb.sleep()
        result = nb.run("good.unit, bad.tolist(), hasattr(bad, 'rows')")
        assert (result.data, result.not_kept) == (["kg", [2], False], ["lost"])
        assert any(note.endswith("can't be saved: bad, both.") for note in result.notes)


def test_attributes_that_a_cell_has_set_on_frames_are_kept():
    with notebook(LANDLOCK) as nb:
        nb.value("""import pandas as pd
df = pd.DataFrame({'a': ['x']}); df.name = 'sales'; df._origin = [1]; df.attrs['unit'] = 'kg'
s = df['a']; s.str.upper(); s.of = df; df.plot""")
        nb.sleep()
        check = "df.name, df._origin, df.attrs, s.name, s.of is df, s.str.upper()[0]"
        assert nb.value(check) == ["sales", [1], {"unit": "kg"}, "a", True, "X"]


def test_attributes_that_a_cell_has_set_on_objects_that_pickle_themselves_are_kept():
    with notebook(LANDLOCK) as nb:
        nb.value("""import functools, io, random, types, uuid, numpy as np, pandas as pd, PIL.Image
things = [
    pd.Index([1]), pd.RangeIndex(2), pd.MultiIndex.from_tuples([(1, 2)]), pd.Timestamp(5),
    pd.Timedelta(5), pd.Categorical(['a']), np.ma.array([1, 2], mask=[0, 1]), random.Random(1),
    PIL.Image.new('RGBA', (1, 1)).convert('P'), functools.partial(max, 1), io.StringIO('a'),
    types.SimpleNamespace(),
]
for thing in things: thing.remark = things
odd = pd.Index([7]); odd.rows = (n for n in [])""")
        nb.sleep()
        result = nb.run("[thing.remark is things for thing in things], things[6].sum(), odd[0]")
        assert (result.data, result.not_kept) == ([[True] * 12, 1, 7], [])
        assert any(note.endswith("can't be saved: odd.") for note in result.notes)


def test_extras_that_cannot_be_saved_cost_no_object():
    with notebook(LANDLOCK) as nb:
        nb.value("""import random, threading, matplotlib.figure
class Dice(random.Random):
    def __init__(self, seed=0): super().__init__(seed); self.sides = 6
dice = Dice(); dice.lock = threading.Lock()
axes = matplotlib.figure.Figure().gca()
axes.callbacks.connect('xlim_changed', lambda _, lock=dice.lock: None)""")
        nb.sleep()
        result = nb.run("dice.sides, hasattr(dice, 'lock'), axes.set_xlim(1, 2)")
        assert (result.data, result.not_kept) == ([6, False, [1, 2]], [])
        assert any(note.endswith("can't be saved: dice, axes.") for note in result.notes)


def test_own_modules_run_again_in_their_order():
    with notebook(LANDLOCK) as nb:
        nb.call("put_file", name="pkg/__init__.py", text="")
        nb.call("put_file", name="pkg/config.py", text="import os; os.environ['RATE'] = '5'")
        nb.call("put_file", name="calc.py", text="import os; RATE = os.environ.get('RATE')")
        nb.value("import importlib.util; importlib.util.find_spec('calc')")
        nb.value("from pkg import config\nimport calc; importlib.reload(config);")
        for _ in range(2):
            nb.sleep()
            assert nb.value("calc.RATE") == "5"


@pytest.mark.parametrize("cache", ["cache", "lru_cache(8)"])
def test_cached_constructor_of_a_module_converts_no_value_twice(cache):
    module = f"""import functools
class Kelvin(float):
    @functools.{cache}
    def __new__(cls, celsius): return super().__new__(cls, celsius + 273)
class Code(int):
    @functools.{cache}
    def __new__(cls, number): return super().__new__(cls, number)"""
    with notebook(LANDLOCK) as nb:
        nb.call("put_file", name="units.py", text=module)
        nb.value("from units import *; warm, code = Kelvin(1), Code(7)")
        nb.sleep()
        assert nb.value("float(warm), code is Code(7)") == [274, True]


def test_newest_file_and_folder_stay_the_newest():
    with notebook(LANDLOCK) as nb:
        nb.value("""import os, time
names = ['z', 'm/', 'a', 'b/', 'k']
for name in names:
    os.mkdir(name) if name.endswith('/') else open(name, 'w').write(name)
    time.sleep(0.02)""")
        nb.sleep()
        times = "os.path.getmtime, os.path.getctime"
        result = nb.run(f"[sorted(sorted(names), key=key) == names for key in ({times})]")
        assert result.data == [True, True]
        assert any("new times of modification" in note for note in result.notes)
        assert nb.value("open('z').read(), os.listdir('m')") == ["z", []]


def test_submodules_run_again_in_the_folders_of_their_imports():
    files = {
        "pkg/__init__.py": "READ = []",
        "pkg/plugin.py": "from . import READ; READ.append(open('v').read())",
        "pkg/reader.py": "V = open('v').read()",
        "v": "top",
        "d/v": "below",
    }
    with notebook(LANDLOCK) as nb:
        for name, text in files.items():
            nb.call("put_file", name=name, text=text)
        nb.value("import importlib, os, pkg; importlib.import_module('pkg.plugin'); os.chdir('d')")
        nb.value("from pkg import reader; os.chdir('..')")
        for _ in range(2):
            nb.sleep()
            assert nb.value("pkg.READ, reader.V") == [["top"], "below"]


def test_mapped_array_never_gets_the_bytes_of_another_array(tmp_path):
    def replace(name, rows):
        np.save(tmp_path / "new.npy", rows)
        (tmp_path / "new.npy").replace(tmp_path / name)

    with notebook(LANDLOCK | {"read": [str(tmp_path)]}) as nb:
        nb.value("import numpy as np")
        for name in ("early", "late", "same"):
            replace(name, [[1, 2], [3, 4]])
            nb.value(f"{name} = np.load({str(tmp_path / name)!r}, mmap_mode='r')")
        replace("early", [[1.5, 2], [3, 4]])
        nb.value(f"newer = np.load({str(tmp_path / 'early')!r}, mmap_mode='r')")
        nb.save()
        replace("late", [[1.5, 2], [3, 4]])
        nb.load()
        result = nb.run("early.tolist(), same.tolist(), same.filename is not None")
        assert (result.data, result.not_kept) == ([[[1, 2], [3, 4]]] * 2 + [True], ["late"])


def test_mapped_array_is_told_from_a_copy_by_its_file_and_not_by_its_bytes():
    with notebook(LANDLOCK) as nb:
        nb.value("""import os, threading, numpy as np
def replace(name, array): np.save('new.npy', array); os.replace('new.npy', name)
replace('a.npy', np.arange(4)); old = np.load('a.npy', mmap_mode='r+')
replace('a.npy', np.arange(4) + 10); new = np.load('a.npy', mmap_mode='r')
open('big', 'wb').truncate(65 << 20); head = np.memmap('big', mode='r')[:2]; replace('big', [1])
written = np.memmap('m', 'i8', 'w+', shape=8192)
readers = [np.memmap('m', 'i8', 'r') for _ in range(20)]
def write():
    while True: written[:] += 1
threading.Thread(target=write).start()""")
        nb.sleep()
        assert nb.value("old, new, head") == [[0, 1, 2, 3], [10, 11, 12, 13], [0, 0]]
        assert nb.value("written[0] = -5; [reader[0] for reader in readers]") == [-5] * 20


# The checkpoint's writer copies each descriptor that it tries for a mapping. With a try for each
# pair it seems to hang on a busy machine, and loses the variable. Here it does on every machine.
FEW_TRIES = """import os
def dup(fd, real=os.dup, tries=iter(range(10 * len(maps)))):
    if next(tries, None) is None: raise RuntimeError('too many tries')
    return real(fd)
os.dup = dup; del dup"""


def test_many_mappings_of_few_files_stay_mappings():
    with notebook(LANDLOCK) as nb:
        nb.value("""import numpy as np
for name in 'ab': np.zeros(300).tofile(name)
maps = [np.memmap(name, 'f8', 'r', 8 * i, 1) for i in range(300) for name in 'aab'][::-1]""")
        nb.value(FEW_TRIES)
        nb.sleep()
        nb.value("for name in 'ab': np.memmap(name, 'f8', 'r+')[:] = 1")
        assert nb.value("sum(m[0] for m in maps)") == 900


def test_mapping_follows_its_file_to_another_name():
    with notebook(LANDLOCK) as nb:
        nb.value("""import numpy as np, os, tempfile
def new(name): return np.memmap(name, 'i8', 'w+', shape=2)
os.mkdir('d')
maps = [new('a.tmp'), new('d/b')[:1], new('c')]
maps += [new(open(os.open('f', os.O_CREAT | os.O_RDWR), 'r+b'))]
os.rename('a.tmp', 'a'); os.rename('d', 'e'); os.rename('c', 'c.old'); new('c')
gone = [new('g'), new(tempfile.TemporaryFile())]; os.remove('g')
for m in gone: m[:] = 7""")
        for value in (5, 6):
            nb.sleep()
            nb.value(f"for m in maps: m[0] = {value}")
            read = "[int(np.fromfile(name, 'i8')[0]) for name in ('a', 'e/b', 'c.old', 'f', 'c')]"
            assert nb.value(read) == [value] * 4 + [0]
            assert nb.value("[m.tolist() for m in gone]") == [[7, 7]] * 2


def test_mapping_whose_file_lives_on_under_an_unknown_name_is_not_kept():
    with notebook(LANDLOCK) as nb:
        nb.value("""import numpy as np, os
m = np.memmap('a', 'i8', 'w+', shape=2); os.link('a', 'b'); os.remove('a')""")
        nb.sleep()
        result = nb.run("1")
        assert result.not_kept == ["m"]
        assert "map it again" in " ".join(result.notes)


@pytest.mark.parametrize("refresh", [Path.replace, shutil.copy2])
def test_note_names_a_mapped_file_that_was_replaced_during_the_sleep(tmp_path, refresh):
    for name in ("same", "old"):
        (tmp_path / name).write_bytes(b"\1")
    (tmp_path / "new").write_bytes(b"\2")
    shutil.copystat(tmp_path / "old", tmp_path / "new")
    with notebook(LANDLOCK | {"read": [str(tmp_path)]}) as nb:
        nb.value(f"""import numpy as np
maps = [np.memmap('{tmp_path}/' + name, 'u1', 'r') for name in ('same', 'old')]""")
        nb.save()
        refresh(tmp_path / "new", tmp_path / "old")
        nb.load()
        result = nb.run("[int(m[0]) for m in maps]")
        assert result.data == [1, 2]
        (note,) = (note for note in result.notes if "other values" in note)
        assert note.endswith(f": '{tmp_path}/old'.")
        nb.sleep()
        assert "other values" not in " ".join(nb.run("1").notes)


def test_note_names_a_mapped_file_that_another_mapping_has_changed(tmp_path):
    (tmp_path / "a").write_bytes(b"\0")
    with (tmp_path / "a").open("r+b") as file, mmap.mmap(file.fileno(), 1) as feed:
        feed[0] = 1  # later writes to this page change no time of the file
        with notebook(LANDLOCK | {"read": [str(tmp_path)]}) as nb:
            nb.value(f"import numpy as np; m = np.memmap('{tmp_path}/a', 'u1', 'r')")
            nb.save()
            feed[0] = 2
            nb.load()
            result = nb.run("int(m[0])")
    assert result.data == 2
    assert f": '{tmp_path}/a'." in " ".join(result.notes)


def test_note_names_the_variables_that_share_no_memory_any_more():
    with notebook() as nb:
        nb.value("""import numpy as np, pandas as pd, types
from PIL import Image
class Box: pass
pixels = np.zeros((2, 2), 'u1'); image = Image.fromarray(pixels)
plain = np.zeros(4); box = Box(); box.parts = {'a': [np.ma.masked_array(plain)[1:]]}
buffer = bytearray(8); over_buffer = np.frombuffer(buffer)
records = np.zeros(2, 'f8,f8'); record = records[0]
values = np.zeros((2, 2)); frame = pd.DataFrame(values, copy=False)
counts = pd.Series([1], dtype='Int64'); held = types.SimpleNamespace(a=counts.array)
masked = np.ma.masked_array([1], [0]); mask = masked.mask

base = np.zeros(4); view, same, again = base[::-1], base, [base[1:], base[:0].view(np.matrix)]
table = pd.DataFrame({'a': [1.0]}); column = table['a']
drawn, copied = Image.new('L', (2, 2)), np.ma.masked_array(base, copy=True)
text = bytes(8); first, second = np.frombuffer(text), np.frombuffer(text)
loop = []; loop.append(loop)
one, other = np.zeros(2, 'f8,f8'); large = Image.fromarray(np.zeros((99, 99), 'u1'))""")
        nb.sleep()
        (note,) = (note for note in nb.run("1").notes if "shared memory" in note)
        assert note.endswith(
            ": image, plain, box, buffer, over_buffer, records, record, values, frame, "
            "counts, held, masked, mask."
        )
        nb.sleep()
        assert "shared memory" not in " ".join(nb.run("1").notes)


def test_note_names_the_variables_that_map_their_file_no_more():
    with notebook(LANDLOCK) as nb:
        nb.value("""import mmap, numpy as np, pandas as pd
def mapped(mode): return np.memmap('a', 'f8', mode, shape=(2, 2))
kept = mapped('w+'); part, private = kept[1:], mapped('c')
read, written = pd.DataFrame(mapped('r'), copy=False), pd.DataFrame(mapped('r+'), copy=False)
masked = np.ma.masked_array(mapped('r+'))
with open('a', 'r+b') as file: raw = np.frombuffer(mmap.mmap(file.fileno(), 0))""")
        nb.sleep()
        (note,) = (note for note in nb.run("1").notes if "used a mapping" in note)
        assert note.endswith(": written, masked, raw.")


def test_large_restored_array_counts_as_no_mapping():
    with notebook(LANDLOCK) as nb:
        nb.value("import os, threading, time, numpy as np; large = np.ones((500, 500))")
        for _ in range(2):  # with a thread, a rollback restores a copy
            nb.value("threading.Thread(target=time.sleep, args=(99,), daemon=True).start()")
            assert "used a mapping" not in " ".join(nb.run("os._exit(1)").notes)
        assert nb.value("int(large.sum())") == 250_000


def test_note_names_a_replaced_path_unless_a_readable_folder_has_it(tmp_path):
    (tmp_path / "data").mkdir()
    paths = [tmp_path / "data" / "inner", tmp_path / "outer"]
    for path in paths:
        path.write_text("old")
    with notebook(LANDLOCK | {"read": [str(tmp_path / "data"), *map(str, paths * 2)]}) as nb:
        assert nb.run("1").notes == []
        for path in paths:
            (tmp_path / "new").write_text("new")
            (tmp_path / "new").replace(path)
        result = nb.run(f"open('{paths[0]}').read()")
    (note,) = result.notes
    assert result.data == "new"
    assert note.startswith(f"'{paths[1]}' has been replaced")


def test_cell_is_told_of_a_path_that_is_replaced_while_it_runs(tmp_path):
    os.mkfifo(tmp_path / "gate")
    (tmp_path / "data").mkdir()

    def replace():
        with (tmp_path / "gate").open("w"):
            (tmp_path / "data").rename(tmp_path / "old")

    with notebook(LANDLOCK | {"read": [str(tmp_path / "gate"), str(tmp_path / "data")]}) as nb:
        operator = threading.Thread(target=replace, daemon=True)
        operator.start()
        (note,) = nb.run(f"open('{tmp_path}/gate').read()").notes
        operator.join()
    assert note.startswith(f"'{tmp_path}/data' has been replaced")


@pytest.mark.parametrize("is_saved_first", [True, False])
def test_note_tells_of_a_working_folder_that_is_gone(tmp_path, is_saved_first):
    (tmp_path / "jan").mkdir()
    with notebook(LANDLOCK | {"read": [str(tmp_path)]}) as nb:
        nb.value(f"import os; os.chdir('{tmp_path}/jan')")
        nb.sleep()
        assert "working folder" not in " ".join(nb.run("1").notes)
        steps = [nb.save, (tmp_path / "jan").rmdir]
        for step in steps if is_saved_first else steps[::-1]:
            step()
        nb.load()
        assert "former working folder is gone" in " ".join(nb.run("1").notes)


def test_note_names_the_modules_from_an_added_folder(tmp_path):
    (tmp_path / "shared.py").write_text("x = 1")
    with notebook(LANDLOCK | {"read": [str(tmp_path)]}) as nb:
        nb.value(f"import sys; sys.path.append('{tmp_path}/'); import shared, wave")
        nb.sleep()
        assert any(note.endswith("files are now: shared.") for note in nb.run("1").notes)


@pytest.mark.parametrize("odd", ["space['Bare']()", "np.ones(1).view(Fatal)"])
def test_odd_object_that_a_pickle_leaves_out_costs_no_checkpoint(odd):
    with notebook() as nb:
        nb.value("""import numpy as np, os
class Holder:
    def __getstate__(self): return {}
class Fatal(np.ndarray):
    base = property(lambda _: os._exit(1))
space = {}; exec("Bare = type('Bare', (), {})", space)""")
        nb.value(f"holder = Holder(); holder.odd = {odd}; del space")
        nb.sleep()
        assert nb.value("vars(holder)") == {}


def test_large_mapping_follows_its_file_when_the_link_is_switched(tmp_path):
    for version in ("v1", "v2"):
        (tmp_path / version).write_bytes(version.encode())
        os.truncate(tmp_path / version, 65 << 20)
    link = tmp_path / "current"
    link.symlink_to("v1")
    with notebook(LANDLOCK | {"read": [str(tmp_path)]}) as nb:
        nb.value(f"import numpy as np; m = np.memmap('{link}', 'u1', 'r')")
        link.unlink()
        link.symlink_to("v2")
        nb.sleep()
        assert nb.value("bytes(m[:2]).decode()") == "v1"


def test_read_only_arrays_of_any_kind_stay_so():
    with notebook() as nb:
        nb.value("""import numpy as np
arrays = [np.ones(2), np.ones(2, object), np.ones(2, 'M8[D]')]
arrays += [np.ones(2, 'f8,f8').view(np.recarray)]
arrays += [np.ma.masked_array([1, 2], [0, 1], hard_mask=True)]
arrays += [np.ones((2, 3, 4)).transpose(1, 0, 2).copy('K')]
for a in arrays: a.flags.writeable = False
before = repr(arrays); masked = np.ma.masked""")
        for _ in range(2):
            nb.sleep()
            assert nb.value("[a.flags.writeable for a in arrays]") == [False] * 6
            assert nb.value("repr(arrays) == before and masked is np.ma.masked")
            assert nb.value("arrays[4].hardmask")


def test_reason_of_a_failure_without_a_message_is_its_class():
    with notebook() as nb:
        nb.value("class A:\n  def __reduce__(self): raise MemoryError\na = A()")
        nb.sleep()
        assert "Not kept: a (MemoryError)." in nb.run("1").notes


def test_mapping_keeps_its_values_when_the_link_to_its_data_is_switched(tmp_path):
    for version in (1, 2):
        (tmp_path / f"v{version}").mkdir()
        (tmp_path / f"v{version}" / "a").write_bytes(bytes([version]))
    link = tmp_path / "current"
    link.symlink_to("v1")
    with notebook(LANDLOCK | {"read": [str(tmp_path)]}) as nb:
        nb.value(f"import numpy as np; m = np.memmap('{link}/a', 'u1', 'r')")
        link.unlink()
        link.symlink_to("v2")
        nb.save()
        shutil.rmtree(tmp_path / "v1")
        nb.load()
        assert nb.value("int(m[0])") == 1


def test_copy_of_a_read_only_mapping_is_read_only():
    with notebook(LANDLOCK) as nb:
        nb.value("""import numpy as np, os
np.ones(4).tofile('a'); m = np.memmap('a', 'f8', 'r'); part = m[1:]; os.remove('a')""")
        for _ in range(2):
            nb.sleep()
            assert nb.value("[(a.sum(), a.flags.writeable) for a in (m, part)]") == [
                [4, False],
                [3, False],
            ]


def test_mapping_with_a_standard_descriptor_stays_a_mapping():
    with notebook(LANDLOCK) as nb:
        nb.value("""import numpy as np, os
np.zeros(1).tofile('a')
with open('a', 'r+b') as file: os.close(0); m = np.memmap(file, 'f8', 'r+')""")
        nb.sleep()
        assert nb.value("m[0] = 3; np.fromfile('a')[0]") == 3


def test_mappings_stay_mappings_although_a_pickle_between_them_closes_a_file():
    with notebook(LANDLOCK) as nb:
        nb.value("""import numpy as np
class Reader:
    def __init__(self, name): self.file = open(name, 'rb')
    def __reduce__(self): self.file.close(); return int, ()
for name in 'ab': np.zeros(100).tofile(name)
def part(i): return np.memmap('a', 'f8', 'r', 8 * i, 1)
both = [part(0), Reader('b'), [part(i) for i in range(1, 100)]]""")
        nb.sleep()
        nb.value("np.memmap('a', 'f8', 'r+')[:] = 1")
        assert nb.value("both[0][0] + sum(m[0] for m in both[2])") == 100


def test_mapping_of_a_replaced_file_keeps_its_values_also_with_a_standard_descriptor():
    with notebook(LANDLOCK) as nb:
        nb.value("""import numpy as np, os
np.ones(100).tofile('a')
with open('a', 'rb') as file: os.close(0); old = np.memmap(file, 'f8', 'r')
np.zeros(100).tofile('b'); os.replace('b', 'a')
new = [np.memmap('a', 'f8', 'r', 8 * i, 1) for i in range(100)]""")
        nb.sleep()
        assert nb.value("old.sum(), sum(m[0] for m in new)") == [100, 0]


def test_submodule_that_a_cell_has_replaced_is_back_in_its_package():
    with notebook(LANDLOCK) as nb:
        nb.value("import urllib.request; urllib.request = None")
        nb.sleep()
        assert nb.value("urllib.request.__name__") == "urllib.request"


@pytest.mark.parametrize("is_outside", [False, True])
def test_what_a_package_exports_lazily_does_not_become_its_module(tmp_path, is_outside):
    lazy = """import importlib
def __getattr__(name):
    if name not in ('fit', 'config'): raise AttributeError(name)
    module = importlib.import_module('.' + name, __name__)
    globals()[name] = module.fit if name == 'fit' else module.Config()
    return globals()[name]"""
    texts = {"pkg/__init__.py": lazy, "pkg/fit.py": "def fit(): return 7"}
    texts |= {"pkg/config.py": "class Config: x = 1", "user.py": "from pkg import fit"}
    (tmp_path / "pkg").mkdir()
    with notebook(LANDLOCK | {"read": [str(tmp_path)]}) as nb:
        for name, text in texts.items():
            if is_outside:
                (tmp_path / name).write_text(text)
            else:
                nb.call("put_file", name=name, text=text)
        nb.value(f"import sys; sys.path.append({str(tmp_path)!r})" if is_outside else "1")
        nb.value("import pkg; fit = pkg.fit; import user; pkg.config")
        for _ in range(2):
            nb.sleep()
        assert nb.value("fit(), pkg.fit(), user.fit(), pkg.config.x") == [7, 7, 7, 1]


def test_checkpoint_leaves_an_opened_image_readable_and_tells_of_its_further_frames():
    with notebook(LANDLOCK) as nb:
        nb.value("""import numpy as np; from PIL import Image
noise = Image.fromarray(np.random.randint(0, 255, (300, 300), 'u1')); noise.save('a.png')
noise.save('b.tif', save_all=True, append_images=[noise])
single, pages = Image.open('a.png'), Image.open('b.tif')""")
        nb.save()
        assert nb.value("single.tobytes() == noise.tobytes()")
        nb.load()
        result = nb.run("single.tobytes() == pages.tobytes() == noise.tobytes()")
        assert result.data
        assert any(note.endswith("Open these again: 'b.tif'.") for note in result.notes)


def test_pickling_hook_writes_only_temporary_files():
    with notebook(LANDLOCK) as nb:
        nb.value("""import os, tempfile
class Hooked:
    def __init__(self, hook): self.hook = hook
    def __getstate__(self): self.hook(); return {}
log = open('log', 'wb', buffering=0)
opens = Hooked(lambda: open('rows', 'a').write('a')); writes = Hooked(lambda: log.write(b'a'))
cuts = Hooked(lambda: os.truncate('log', 9))
harmless = Hooked(lambda: tempfile.NamedTemporaryFile().write(b'a'))""")
        nb.save()
        assert nb.value("os.listdir(), os.path.getsize('log')") == [["log"], 0]
        nb.load()
        assert nb.run("1").not_kept == ["log", "opens", "writes", "cuts"]

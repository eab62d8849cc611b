//go:build integration && linux

package interpreter_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// libraries has for each library a cell that makes a variable, and one that works with it and gives True.
func libraries() []struct{ name, make, work string } {
	return []struct{ name, make, work string }{
		{"numpy", "import numpy as np; v = np.eye(300) * 2", "bool(np.linalg.inv(v @ v)[0, 0] == 0.25)"},
		{
			"pandas", "import pandas as pd; v = pd.DataFrame({'k': list('aab'), 'n': [1, 2, 3]})",
			"v.to_parquet('t.parquet'); pd.read_parquet('t.parquet').groupby('k').n.sum().tolist() == [3, 3]",
		},
		{
			"pyarrow", "import pyarrow as pa, pyarrow.parquet as pq; v = pa.table({'k': [1, 2] * 100_000})",
			"pq.write_table(v, 't.parquet'); pq.read_table('t.parquet').group_by('k').aggregate([]).num_rows == 2",
		},
		{
			"polars", "import polars as pl; v = pl.DataFrame({'k': ['a', 'b'] * 100_000})",
			"v.write_parquet('t.parquet'); pl.scan_parquet('t.parquet').group_by('k').len().collect().height == 2",
		},
		{
			"duckdb", "import duckdb; v = duckdb.connect(); v.sql('create table t as from range(1000000)')",
			"v.sql('select count(distinct range % 7) from t').fetchall() == duckdb.sql('select 7').fetchall()",
		},
		{
			"matplotlib", "import matplotlib.pyplot as plt; v = [1, 4, 9]",
			"plt.plot(v); plt.title('$x^2$'); plt.savefig('p.png'); open('p.png', 'rb').read(4) == b'\\x89PNG'",
		},
		{
			"scikit-learn", "from sklearn import cluster, datasets, ensemble; v = datasets.load_iris()",
			"cluster.KMeans(3).fit(v.data); " +
				"ensemble.RandomForestClassifier(10, n_jobs=2).fit(v.data, v.target).score(v.data, v.target) > 0.9",
		},
		{
			"scipy", "from scipy import fft, optimize, sparse; v = sparse.eye(50).tocsr()",
			"fft.fft2(v.toarray(), workers=2); round(optimize.brentq(lambda x: x - v.sum(), 0, 99)) == 50",
		},
		{"sympy", "import sympy; x = sympy.Symbol('x'); v = x**2", "sympy.integrate(v, x) == x**3 / 3"},
		{"Pillow", "from PIL import Image; v = Image.new('RGB', (9, 9))", "v.resize((3, 3)).save('i.jpg'); Image.open('i.jpg').size == (3, 3)"},
		{
			"openpyxl", "import openpyxl; v = openpyxl.Workbook(); v.active['A1'] = 7",
			"v.save('w.xlsx'); openpyxl.load_workbook('w.xlsx').active['A1'].value == 7",
		},
		{
			"sqlite3", "import sqlite3; v = sqlite3.connect('d.db'); v.execute('create table t(n)')",
			"v.execute('insert into t values (7)'); v.commit(); v.execute('select max(n) from t').fetchone() == (7,)",
		},
		{
			"subprocess", "import subprocess, sys; v = [sys.executable, '-c', 'print(6 * 7)']",
			"subprocess.run(v, capture_output=True, text=True, check=True).stdout == '42\\n'",
		},
	}
}

func TestLossOfTheDefaultConnectionOfDuckDBIsTold(t *testing.T) {
	slow.Libraries(t)
	t.Parallel()
	h := newHost(t)
	// The thread makes the rollback copy the variables into a new process.
	h.run("ann", "import duckdb, threading; duckdb.sql('create table t as select 7')\n"+
		"threading.Thread(target=threading.Event().wait, daemon=True).start()")
	crashed := h.crash("ann", segfault)
	if !strings.Contains(strings.Join(crashed.Notes, " "), "default connection of duckdb") {
		t.Errorf("notes: %q", crashed.Notes)
	}
	h.wantTrue("ann", "duckdb.sql('show tables').fetchall() == []")
}

func TestOnlyTheTimeoutOfAWaitingCellCopiesTheVariablesOfALibraryWithThreads(t *testing.T) {
	slow.Libraries(t)
	t.Parallel()
	for _, namespaces := range []string{"auto", "off"} {
		h := newHost(t, "sandbox_namespaces="+namespaces)
		h.run("ann", "import sqlite3, time, pandas as pd; pd.DataFrame({'a': [7]}).to_parquet('p')\n"+
			"con = sqlite3.connect(':memory:'); pd.read_parquet('p').to_sql('t', con, index=False)")
		timeOut := func(code string) interpreter.Result {
			arguments := map[string]any{"code": code, "timeout": 0.5}
			result, err := snakepit.Call[interpreter.Result](t.Context(), h, "run", arguments, snakepit.Session("ann"))
			h.must(err)
			return result
		}
		for _, code := range []string{"while True: pass", "sum(range(10**15))"} {
			if got := timeOut(code); got.State != interpreter.RolledBack || len(got.NotKept) > 0 {
				t.Errorf("namespaces=%s: %q gives %+v", namespaces, code, got)
			}
		}
		h.wantTrue("ann", "con.execute('select * from t').fetchall() == [(7,)]")
		if got := timeOut("time.sleep(99)"); !slices.Equal(got.NotKept, []string{"con"}) {
			t.Errorf("namespaces=%s: a waiting cell gives %+v", namespaces, got)
		}
	}
}

func TestDatabaseOfDuckDBReadsParquetAndClosesAfterRollbacks(t *testing.T) {
	slow.Libraries(t)
	t.Parallel()
	for _, namespaces := range []string{"auto", "off"} {
		h := newHost(t, "sandbox_namespaces="+namespaces)
		h.run("ann", "import duckdb; duckdb.sql(\"copy (from range(3000000)) to 'a.parquet'\")")
		for range 2 {
			h.run("ann", "con, other = duckdb.connect(), duckdb.connect(config={'threads': 8})")
			h.crash("ann", segfault)
			h.wantTrue("ann", "[c.sql(\"select sum(range % 2) from 'a.parquet'\").fetchall() for c in (con, duckdb)] == [[(1500000,)]] * 2")
			h.wantTrue("ann", "other.sql(\"select current_setting('threads')\").fetchall() == [(8,)]")
			h.run("ann", "other.sql('set threads = 2'); other.sql(\"attach 'f.db'; create or replace table f.t as select 1\")")
			h.wantTrue("ann", "other.close(); import os; not os.path.exists('f.db.wal')")
			h.run("ann", "con = duckdb.connect(); con.close()")
		}
		h.run("ann", "duckdb.close(); import pyarrow; locked = duckdb.connect(config={'threads': 2, 'lock_configuration': True})")
		if got := h.crash("ann", segfault); !slices.Contains(got.NotKept, "locked") {
			t.Errorf("namespaces=%s: a database that keeps its threads gives %+v", namespaces, got)
		}
	}
}

func TestRollbackGivesUpADatabaseWhoseSpilledPagesHaveChanged(t *testing.T) {
	slow.Libraries(t)
	t.Parallel()
	for _, namespaces := range []string{"auto", "off"} {
		h := newHost(t, "sandbox_namespaces="+namespaces)
		for id, cells := range map[string][2]string{
			"sqlite": {
				"import sqlite3; c = sqlite3.connect(':memory:'); c.execute('create temp table t(a)')\n" +
					"c.executemany('insert into t values (?)', [('x' * 100,)] * 50000); c.commit()",
				"c.execute(\"update t set a = replace(a, 'x', 'y')\")",
			},
			"duckdb": {
				"import duckdb; c = duckdb.connect(config={'memory_limit': '30MB', 'threads': 1})\n" +
					"c.sql('create table t as select hash(range) h from range(6000000)')",
				"c.sql('select sum(h) from t').fetchall()",
			},
		} {
			h.run(id, "import tempfile; own = tempfile.TemporaryFile()\n"+cells[0])
			if got := h.crash(id, "own.write(b'x'); own.flush()\n"+segfault); len(got.NotKept) > 0 {
				t.Errorf("namespaces=%s, %s: a cell that leaves the database alone gives %+v", namespaces, id, got)
			}
			if got := h.crash(id, cells[1]+"\n"+segfault); !slices.Contains(got.NotKept, "c") {
				t.Errorf("namespaces=%s, %s: %+v", namespaces, id, got)
			}
		}
	}
}

func TestLibrariesWorkInCellsAlsoAfterARollback(t *testing.T) {
	slow.Libraries(t)
	t.Parallel()
	for _, namespaces := range []string{"auto", "off"} {
		t.Run("namespaces="+namespaces, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, "sandbox_namespaces="+namespaces)
			for _, library := range libraries() {
				h.run(library.name, library.make)
				h.wantTrue(library.name, library.work)
				crashed := h.crash(library.name, "del v\n"+segfault)
				if crashed.State != interpreter.RolledBack || slices.Contains(crashed.NotKept, "v") {
					t.Errorf("%s: after the crash: %+v", library.name, crashed)
				}
				h.wantTrue(library.name, library.work)
				h.must(h.CloseSession(t.Context(), library.name))
			}
		})
	}
}

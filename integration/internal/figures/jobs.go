package main

import (
	"math"
	"strings"
)

// The names in this file are those of integration/jobbench.

func jobFigures() []figure {
	return []figure{
		{"jobs-river@SQLite", "2.3 to 2.6", 1.7, "jobs a second on SQLite, to River alone"},
		{"jobs-river@PostgreSQL", "0.63 to 0.68", 0.6, "jobs a second on PostgreSQL, to River alone"},
		{"jobs-celery@SQLite", "4.7 to 5.5", 3.3, "jobs a second on SQLite, to Celery"},
		{"jobs-celery@PostgreSQL", "4.2", 2.9, "jobs a second on PostgreSQL, to Celery"},
		{"jobs-10ms-beside-sleeping", "1", 1.5, "the 95th percentile of calls of 10 ms beside sleeping jobs, to the usual one"},
		{"jobs-10ms-beside-trivial", "1.3", 1.9, "the same beside trivial jobs"},
		{"jobs-empty-beside-sleeping", "1 to 1.2", 1.8, "the 95th percentile of trivial calls beside sleeping jobs, to the usual one"},
		{"jobs-empty-beside-trivial", "11 to 14", 20, "that of trivial calls beside trivial jobs"},
	}
}

func backlogFigures() (all []figure) {
	for _, database := range []string{"SQLite", "PostgreSQL"} {
		at, on := "@"+database, " on "+database+": 1,000,000 to 1,000"
		all = append(all,
			figure{"backlog-submit" + at, "1", 1.5, "time for a submission" + on},
			figure{"backlog-find" + at, "1.1 to 1.5", 2, "time for a look-up" + on},
			figure{"backlog-page" + at, "1", 1.5, "time for a page" + on},
			figure{"backlog-start" + at, "1", 1.5, "time for a start" + on},
			figure{"backlog-memory" + at, "1", 1.25, "the host's memory" + on},
			figure{"backlog-rate" + at, "0.95", 0.7, "jobs a second" + on})
	}
	return all
}

// quantity is a row of a table of values.
type quantity struct{ name, title, unit string }

func jobTables(measured measurements) string {
	systems := measured.table("", []string{"SQLite", "River on SQLite", "PostgreSQL", "River on PostgreSQL", "Celery on Redis"},
		quantity{"rate", "jobs a second", ""},
		quantity{"next-start-s", "from a kill to the next start of a waiting job", " s"},
		quantity{"result-s", "from a kill to the running job's result", " s"})
	quick := measured.table("95th percentile beside", []string{"sleeping jobs, paused", "sleeping jobs", "trivial jobs, paused", "trivial jobs"},
		quantity{"sleep", "calls of 10 ms", " ms"},
		quantity{"echo", "trivial calls", " ms"})
	return systems + quick
}

func backlogTable(measured measurements) string {
	return measured.table("waiting jobs", []string{"1,000 on SQLite", "1,000,000 on SQLite", "1,000 on PostgreSQL", "1,000,000 on PostgreSQL"},
		quantity{"submit-ms", "a submission", " ms"},
		quantity{"find-ms", "a look-up", " ms"},
		quantity{"page-ms", "a page of 100", " ms"},
		quantity{"start-ms", "the host's start", " ms"},
		quantity{"memory-MiB", "its memory", " MiB"},
		quantity{"filled-MiB", "its memory right after 512 submitters have stored them all", " MiB"},
		quantity{"rate", "jobs run a second", ""})
}

// table has the values QUANTITY/SYSTEM. An infinite value stands for a wait that was given up.
func (m measurements) table(title string, systems []string, quantities ...quantity) string {
	lines := []string{header(append([]string{title}, systems...)...)}
	for _, q := range quantities {
		cells := []string{q.title}
		for _, system := range systems {
			switch value, isMeasured := m[q.name+"/"+system]; {
			case !isMeasured:
				cells = append(cells, "")
			case math.IsInf(value, 1):
				cells = append(cells, "none within the wait")
			default:
				cells = append(cells, rounded(value)+q.unit)
			}
		}
		lines = append(lines, row(cells...))
	}
	return strings.Join(lines, "")
}

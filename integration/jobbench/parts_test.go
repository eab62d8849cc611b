//go:build integration && linux

package jobbench_test

import (
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
)

// BenchmarkJobsParts compares an import whose last job needs and reads all parts with the same jobs alone.
func BenchmarkJobsParts(b *testing.B) {
	figures := series{}
	for _, kind := range []string{onSQLite, onPostgres} {
		url, isThere := newDatabase(b, kind)
		if !isThere {
			continue
		}
		h := newHost(b, url)
		for range program.Rounds(3) {
			plain, gathered := h.runImport(false), h.runImport(true)
			figures.add("plain-s", kind, plain)
			figures.add("import-s", kind, gathered)
			figures.add("import-ratio", kind, gathered/plain)
		}
		h.stop()
	}
	figures.print(b)
}

// runImport returns the seconds from the submission of a job that splits its work to the end of all jobs.
func (h *host) runImport(gathers bool) float64 {
	return timeOf(func() {
		_, err := snakepit.Submit(h.b.Context(), h.sp, "split", args{"parts": program.Shrunk(10_000), "gathers": gathers}, snakepit.Plan{})
		must(h.b, err)
		await(h.b, "the jobs' end", func() bool { return h.unfinished() == 0 })
		h.checkNoneFailed()
	})
}

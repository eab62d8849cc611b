//go:build integration && linux

package jobbench_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/loadgen"
	"github.com/snakepit-go/snakepit/internal/testpostgres"
)

const (
	onSQLite   = "SQLite"
	onPostgres = "PostgreSQL"
	// workers is the size of each pool, of which jobs take half, and the number of Celery's processes, which take all jobs.
	workers    = "4"
	submitters = 64
	patience   = 5 * time.Minute
)

var binary string

func TestMain(m *testing.M) { os.Exit(program.Run(m, &binary)) }

// series has the value of each round, by quantity and system.
type series map[[2]string][]float64

func (s series) add(quantity, system string, value float64) {
	key := [2]string{quantity, system}
	s[key] = append(s[key], value)
}

// ratio compares each round with the other system's of the same time, which has met the machine at the same speed.
func (s series) ratio(quantity, ours, beside string) float64 {
	var pairs []float64
	for i, value := range s[[2]string{quantity, ours}] {
		pairs = append(pairs, value/s[[2]string{quantity, beside}][i])
	}
	return program.Median(pairs)
}

// print gives the values behind the ratios, whose names have spaces, which ReportMetric refuses.
func (s series) print(b *testing.B) {
	b.Helper()
	for key, values := range s {
		_, err := fmt.Fprintf(os.Stdout, "%s\t1\t%.4g %s/%s\t(rounds: %.4g)\n", b.Name(), program.Median(values), key[0], key[1], values)
		must(b, err)
	}
}

// newDatabase returns a value for the knob job_database, and false if PostgreSQL is asked for and isn't installed.
func newDatabase(b *testing.B, kind string) (url string, isThere bool) {
	b.Helper()
	if kind == onSQLite {
		return "", true
	}
	server, err := testpostgres.Open(b.Context(), "127.0.0.1")
	if errors.Is(err, testpostgres.ErrNotInstalled) {
		fmt.Fprintf(os.Stderr, "%s leaves out some figures: %v\n", b.Name(), err)
		return "", false
	}
	must(b, err)
	b.Cleanup(func() { must(b, server.Close(context.WithoutCancel(b.Context()))) })
	return server.URL(), true
}

// repeat makes n calls. Each caller makes one after the other.
func repeat(b *testing.B, callers, n int, call func(ctx context.Context, caller int) error) loadgen.Result {
	b.Helper()
	r := loadgen.Load{Callers: callers, Calls: int64(n)}.Run(b.Context(), call)
	must(b, cmp.Or(r.Err, b.Context().Err()))
	return r
}

func await(b *testing.B, what string, isSo func() bool) {
	b.Helper()
	began := time.Now()
	for tick := time.Tick(10 * time.Millisecond); !isSo(); <-tick {
		if time.Since(began) > patience {
			b.Fatalf("waited %v for %s", patience, what)
		}
	}
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// timeOf is in seconds.
func timeOf(work func()) float64 {
	began := time.Now()
	work()
	return time.Since(began).Seconds()
}

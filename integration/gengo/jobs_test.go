//go:build integration && unix

package gengo_test

import (
	"context"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/host/sqlite"
	"github.com/snakepit-go/snakepit/integration/gengo/testdata/hints"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/proto/values"
)

func startWithJobs(t *testing.T) *embed.Host {
	t.Helper()
	return startIn(t, t.TempDir())
}

func startIn(t *testing.T, data string, set ...string) *embed.Host {
	t.Helper()
	sp, err := embed.Start(t.Context(), embed.Config{
		Adapter: "testdata/hints.py", Workers: 1, DataDir: data, Jobs: sqlite.Driver(), Serve: true,
		Set: append(set, "python="+program.Python(t)),
	})
	must(t, err)
	t.Cleanup(func() { _ = sp.Close() })
	return sp
}

// recorded submits a job for later, checks that its record gives the arguments back in their type, and returns its id.
func recorded[Args any](
	t *testing.T, submit func(context.Context, Args, snakepit.Plan, ...snakepit.CallOption) (*snakepit.Job, error),
	read func(context.Context, string) (Args, error), args Args,
) string {
	t.Helper()
	job, err := submit(t.Context(), args, snakepit.Plan{After: time.Hour})
	must(t, err)
	got, err := read(t.Context(), job.ID)
	must(t, err)
	equal(t, got, args)
	return job.ID
}

func TestJobsRecordHasItsArgumentsInTheirGeneratedType(t *testing.T) {
	c, day := hints.New(startWithJobs(t)), values.Date{Year: 2024, Month: 2, Day: 29}
	dog := hints.CatOrDog{Dog: &hints.Dog{Kind: hints.DogKindDog, Name: "a"}}
	recorded(t, c.EchoModel_Submit, c.EchoModel_Args, hints.EchoModelArgs{V: hints.Record{
		At: noon(), Naive: values.NaiveTime{Time: noon()}, Span: time.Second, Blob: []byte{255}, Seen: []int{1},
		URL: "https://example.com/", Colour: hints.ColourGreen, Pair: hints.StrIntTuple{V0: "a", V1: 1}, Point: hints.Point{XX1683: 1, XX364b: 2},
		Pet: dog, Weights: [][]float32{{1}}, Extra: map[string]any{"AT": "more"},
	}})
	recorded(t, c.EchoAliases_Submit, c.EchoAliases_Args, hints.EchoAliasesArgs{V: hints.UserInput{FullName: "Ann", Password: "x", Born: day, Joined: day}})
	recorded(t, c.EchoMatrix_Submit, c.EchoMatrix_Args, hints.EchoMatrixArgs{V: [][]float32{{1, 2}, {3, 4}}})
	recorded(t, c.EchoDataclass_Submit, c.EchoDataclass_Args, hints.EchoDataclassArgs{V: hints.Box{Width: 1}})
	_, err := c.EchoInt_Args(t.Context(), recorded(t, c.Defaults_Submit, c.Defaults_Args, hints.DefaultsArgs{}))
	fails(t, err, "calls the tool defaults, not echo.int")
	recorded(t, c.Defaults_Submit, c.Defaults_Args, hints.DefaultsArgs{On: new(false), Limit: new(*int), Extra: map[string]int{"a": 1}})
}

func TestGeneratedClientSubmitsJobsThatNeedOthersOrRepeat(t *testing.T) {
	sp := startWithJobs(t)
	ctx, c := t.Context(), hints.New(sp)
	part := recorded(t, c.EchoInt_Submit, c.EchoInt_Args, hints.EchoIntArgs{V: 1})
	last, err := c.EchoTimedelta_Submit(ctx, hints.EchoTimedeltaArgs{V: time.Minute}, snakepit.Plan{Needs: snakepit.AllEnded(part)})
	must(t, err)
	record, err := last.Record(ctx)
	must(t, err)
	equal(t, record.Needs, []string{part})
	equal(t, last.State, snakepit.JobQueued)
	_, err = snakepit.CancelJobs(ctx, sp, snakepit.JobFilter{Tool: "echo.int"})
	must(t, err)
	span, err := c.EchoTimedelta_Result(ctx, last.ID)
	must(t, err)
	equal(t, span, time.Minute)

	hourly, err := c.X3d_Submit(ctx, snakepit.Plan{Every: time.Hour})
	must(t, err)
	must(t, c.X3d_Result(ctx, hourly.ID))
	record, err = hourly.Record(ctx)
	must(t, err)
	must(t, record.Args(&struct{}{}))
}

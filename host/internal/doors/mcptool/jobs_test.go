package mcptool_test

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
)

func TestOnlyItsOwnerAnswersAJobAndAnUncollectedEndIsDropped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var table mcptool.Jobs
		_, err := table.Start(t.Context(), mcptool.JobSpec{ID: "job", Owner: "ann"}, func(ctx context.Context, j *mcptool.Job) *mcptool.End {
			return &mcptool.End{Payload: table.Ask(ctx, j, mcptool.Question{}).Result}
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, owner := range []string{"bob", "ann"} {
			synctest.Wait()
			news := table.Visit(t.Context(), mcptool.Visit{Job: "job", Owner: owner, Answers: map[int]mcptool.Answer{1: {Result: []byte(owner)}}})
			if (news != nil) != (owner == "ann") {
				t.Errorf("%s gets %+v", owner, news)
			}
		}
		time.Sleep(2 * time.Minute)
		if got := table.Visit(t.Context(), mcptool.Visit{Job: "job", Owner: "ann"}).End; string(got.Payload) != "ann" {
			t.Errorf("it has ended with %+v", got)
		}
		table.Sweep(time.Hour)
		if table.Count("ann") != 0 {
			t.Error("the job still counts")
		}
	})
}

func TestExpiredTaskLeavesTheMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var table mcptool.Jobs
		j, err := table.Start(t.Context(), mcptool.JobSpec{ID: "task", Task: true}, func(context.Context, *mcptool.Job) *mcptool.End { return &mcptool.End{} })
		if err != nil {
			t.Fatal(err)
		}
		task := weak.Make(j)
		time.Sleep(2 * time.Minute)
		table.Sweep(time.Minute)
		runtime.GC()
		if task.Value() != nil {
			t.Error("the table still holds it")
		}
		table.Close()
	})
}

func TestSlowClientLosesLinesAndIsToldSo(t *testing.T) {
	t.Parallel()
	var table mcptool.Jobs
	_, err := table.Start(t.Context(), mcptool.JobSpec{}, func(_ context.Context, j *mcptool.Job) *mcptool.End {
		for range 1000 {
			j.Note(mcptool.Note{Text: strings.Repeat("a", 8000)})
		}
		return &mcptool.End{}
	})
	if err != nil {
		t.Fatal(err)
	}
	table.Close()
	notes := table.Visit(t.Context(), mcptool.Visit{Follow: true}).Notes
	if len(notes) != 66 || !strings.HasPrefix(notes[65].Text, "935 lines") {
		t.Errorf("got %d notes", len(notes))
	}
}

func TestErasureForgetsOnlyTheEndedJobsOfItsSessions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var table mcptool.Jobs
		defer table.Close()
		defer table.StopTasks()
		stays := map[mcptool.JobSpec]bool{
			{ID: "task", Session: "ann", Task: true}:    false,
			{ID: "call", Session: "ann"}:                false,
			{ID: "running", Session: "ann", Task: true}: true,
			{ID: "other", Session: "bob", Task: true}:   true,
		}
		for spec := range stays {
			_, err := table.Start(t.Context(), spec, func(ctx context.Context, j *mcptool.Job) *mcptool.End {
				if j.ID == "running" {
					<-ctx.Done()
				}
				return &mcptool.End{Failure: "the card is wrong"}
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		table.Erase([]string{"eve", "ann"})
		for spec, want := range stays {
			if news := table.Visit(t.Context(), mcptool.Visit{Job: spec.ID}); (news != nil) != want {
				t.Errorf("%s gives %+v", spec.ID, news)
			}
		}
	})
}

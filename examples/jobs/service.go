package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/host/sqlite"
)

const meeting = "monday"

// summary is the result of the tool summarize.
type summary struct {
	Parts  int      `json:"parts"`
	Topics []string `json:"topics"`
}

// serve is the service. It uploads the transcript if it's told to, and ends when that has its summary.
func serve(ctx context.Context, o options) error {
	sp, err := embed.Start(ctx, embed.Config{
		Adapter: o.adapter, Workers: 4, DataDir: filepath.Join(o.folder, "state"), Jobs: sqlite.Driver(),
		Set: []string{"python=" + o.python, "directory=" + o.folder},
	})
	if err != nil {
		return err
	}
	if o.submit {
		err = upload(ctx, sp)
	}
	if err == nil {
		err = awaitSummary(ctx, sp)
	}
	return errors.Join(err, sp.Close())
}

// upload returns when all jobs are on disk.
func upload(ctx context.Context, sp snakepit.Caller) error {
	var transcript strings.Builder
	for n := range parts {
		fmt.Fprintf(&transcript, "Item %d: the %s is on the budget.\n", n+1, []string{"launch", "launch", "hiring"}[n%3])
	}
	if err := sp.Call(ctx, "upload", map[string]string{"meeting": meeting, "transcript": transcript.String()}, nil); err != nil {
		return err
	}
	say("%s", accepted)
	return nil
}

// awaitSummary finds the job by its id, also if an earlier process has submitted it.
func awaitSummary(ctx context.Context, sp snakepit.Caller) error {
	job, err := snakepit.FindJob(ctx, sp, meeting)
	if err != nil {
		return err
	}
	if p := job.Progress; p != nil {
		say("The summary waits for its parts: %.0f of %.0f have ended.", p.Done, p.Total)
	}
	var s summary
	if err := job.Result(ctx, &s); err != nil {
		return err
	}
	say("The summary of %d parts: %s.", s.Parts, strings.Join(s.Topics, ", "))
	for job, err := range snakepit.Jobs(ctx, sp, snakepit.JobFilter{State: snakepit.JobQueued}) {
		if err != nil {
			return err
		}
		say("Still queued: %s, by %q in %s.", job.ID, job.Cron, job.Zone)
	}
	return nil
}

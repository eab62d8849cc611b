package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/host/sqlite"
)

// document is the arguments of the tool index.
type document struct {
	Name string `json:"name"`
	Text string `json:"text"`
	Into string `json:"into"`
}

func nameOf(n int) string { return fmt.Sprintf("doc-%02d", n+1) }

// serve is the service. It submits the documents if it's told to, and ends when all jobs have ended.
func serve(ctx context.Context, o options) error {
	sp, err := embed.Start(ctx, embed.Config{
		Adapter: o.adapter, Workers: 4, DataDir: filepath.Join(o.folder, "state"), Jobs: sqlite.Driver(),
		Set: []string{"python=" + o.python, "orphan_grace=30s"}, // the workers wait that long for the next start
	})
	if err != nil {
		return err
	}
	if o.submit {
		err = submit(ctx, sp, o)
	}
	if err == nil {
		err = awaitJobs(ctx, sp)
	}
	return errors.Join(err, sp.Close())
}

// submit returns when all jobs are on disk.
func submit(ctx context.Context, sp snakepit.Caller, o options) error {
	for n := range documents {
		doc := document{Name: nameOf(n), Text: fmt.Sprintf("Order %d is for green tea", n), Into: filepath.Join(o.folder, indexFile)}
		if _, err := snakepit.Submit(ctx, sp, "index", doc, snakepit.Plan{}, snakepit.CallID(doc.Name)); err != nil {
			return err
		}
	}
	say("%s", accepted)
	return nil
}

// awaitJobs finds each job by its id, also if an earlier process has submitted it.
func awaitJobs(ctx context.Context, sp snakepit.Caller) error {
	total := 0
	for n := range documents {
		var words int
		if err := snakepit.Result(ctx, sp, nameOf(n), &words); err != nil {
			return fmt.Errorf("%s: %w", nameOf(n), err)
		}
		total += words
	}
	say("The service has the results of all %d jobs: %d words.", documents, total)
	return nil
}

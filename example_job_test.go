package snakepit_test

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/snakepittest"
	"github.com/snakepit-go/snakepit/plugin/worker"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func ExampleSubmit() {
	type Document struct {
		Text string `json:"text"`
	}
	index := snakepittest.Tool("index", func(_ context.Context, in Document) (int, error) {
		return len(strings.Fields(in.Text)), nil
	})
	// A program has embed.Start or client.Dial here.
	sp, err := snakepittest.Open(snakepittest.Pool{Adapter: worker.Adapter{Tools: []worker.Tool{index}}})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sp.Close() }()

	ctx, id := context.Background(), snakepit.CallID("doc-7")
	job, err := snakepit.Submit(ctx, sp, "index", Document{"green tea leaves"}, snakepit.Plan{}, id)
	if err != nil {
		fmt.Println(err)
		return
	}
	var words int
	err = job.Result(ctx, &words)
	fmt.Println(job.ID, words, err)

	// The id still names that job.
	_, err = snakepit.Submit(ctx, sp, "index", Document{"another text"}, snakepit.Plan{}, id)
	fmt.Println(errdefs.ReasonOf(err))
	// Output:
	// doc-7 3 <nil>
	// conflict
}

func ExampleJobs() {
	ctx, sp := context.Background(), openShop()
	defer func() { _ = sp.Close() }()

	_, err := snakepit.Submit(ctx, sp, "total", Order{Item: "tea"}, snakepit.Plan{Cron: "0 3 * * *"}, snakepit.CallID("nightly"))
	fmt.Println(err)
	for job, err := range snakepit.Jobs(ctx, sp, snakepit.JobFilter{State: snakepit.JobQueued}) {
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(job.ID, job.Tool)
	}
	// Output:
	// <nil>
	// nightly total
}

func ExampleFindJob() {
	ctx, sp := context.Background(), openShop()
	defer func() { _ = sp.Close() }()

	_, err := snakepit.Submit(ctx, sp, "total", Order{Item: "tea"}, snakepit.Plan{After: time.Hour}, snakepit.CallID("later"))
	fmt.Println(err)
	job, err := snakepit.FindJob(ctx, sp, "later")
	if err != nil {
		fmt.Println(err)
		return
	}
	err = job.Cancel(ctx)
	fmt.Println(job.State, err)
	// Output:
	// <nil>
	// cancelled <nil>
}

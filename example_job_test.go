package snakepit_test

import (
	"context"
	"fmt"
	"strings"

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

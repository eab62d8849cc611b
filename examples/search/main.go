// Command search finds the sentences that are nearest in meaning to a query. Two forked Python
// workers share one model, and gather the calls of many goroutines into batches.
//
//	go run ./examples/search "my computer is broken"
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/examples/search/tools"
	"github.com/snakepit-go/snakepit/host/embed"
)

const (
	callers = 64 // enough to fill the batches of both workers
	shown   = 3
)

// options are what the flags say.
type options struct {
	python, adapter, model, file, query string
}

func main() {
	var o options
	flag.StringVar(&o.python, "python", "python3", "the `interpreter`; the host installs the packages that it lacks")
	flag.StringVar(&o.adapter, "adapter", "examples/search/search.py", "the adapter's `file`")
	flag.StringVar(&o.model, "model", "", "the model's `name` on the hub, or its folder (default all-MiniLM-L6-v2)")
	flag.StringVar(&o.file, "file", "examples/search/sentences.txt", "a `file` with a sentence on each line")
	flag.Parse()
	o.query = cmp.Or(strings.Join(flag.Args(), " "), "my computer is broken")
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "search:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	sentences, err := readLines(o.file)
	if err != nil {
		return err
	}
	knobs := []string{"python=" + o.python, "start=fork", "pool_profile=model"}
	if o.model != "" {
		arguments, _ := json.Marshal(map[string]string{"model": o.model}) // texts always encode
		knobs = append(knobs, "adapter_args="+string(arguments))
	}
	_, _ = fmt.Fprintln(os.Stderr, "Loading the model …")
	sp, err := embed.Start(ctx, embed.Config{Adapter: o.adapter, Workers: 2, Set: knobs, Progress: os.Stderr, Output: os.Stderr})
	if err != nil {
		return err
	}
	return errors.Join(search(ctx, tools.New(sp), o.query, sentences), sp.Close())
}

func readLines(file string) ([]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var lines []string
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line != "" {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 {
		return nil, fmt.Errorf("%s has no sentence", file)
	}
	return lines, nil
}

// match is a sentence with its cosine similarity to the query.
type match struct {
	sentence string
	score    float32
}

func search(ctx context.Context, client *tools.Client, query string, sentences []string) error {
	if err := client.CheckTools(ctx); err != nil {
		return err
	}
	matches, err := score(ctx, client, query, sentences)
	if err != nil {
		return err
	}
	slices.SortStableFunc(matches, func(a, b match) int { return cmp.Compare(b.score, a.score) })
	_, _ = fmt.Fprintf(os.Stdout, "\nNearest to %q, of %d sentences:\n", query, len(matches))
	for _, m := range matches[:min(shown, len(matches))] {
		_, _ = fmt.Fprintf(os.Stdout, "%5.2f  %s\n", m.score, m.sentence)
	}
	return nil
}

// score makes one call for each sentence. The workers do the batching.
func score(ctx context.Context, client *tools.Client, query string, sentences []string) ([]match, error) {
	wanted, err := client.Embed(ctx, tools.EmbedArgs{Text: query})
	if err != nil {
		return nil, err
	}
	matches := make([]match, len(sentences))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(callers)
	for i, sentence := range sentences {
		group.Go(func() error {
			vector, err := client.Embed(ctx, tools.EmbedArgs{Text: sentence})
			matches[i] = match{sentence, dot(vector, wanted)}
			return err
		})
	}
	return matches, group.Wait()
}

func dot(a, b []float32) (sum float32) {
	for i := range a {
		sum += a[i] * b[i]
	}
	return sum
}

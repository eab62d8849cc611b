// Command onefile trains the classifier of examples/digits on a machine that has no Python. The program
// carries a pack with the adapter, scikit-learn and Python.
//
//	make onefile
package main

import (
	"context"
	goembed "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
)

//go:embed packs
var packs goembed.FS

type epoch struct {
	Epoch int     `json:"epoch"`
	Loss  float64 `json:"loss"`
}

type evaluation struct {
	Accuracy float64 `json:"accuracy"`
	Images   int     `json:"images"`
}

func main() {
	epochs := flag.Int("epochs", 20, "how many times to go through the digits")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *epochs)
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "onefile:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, epochs int) error {
	sp, err := embed.Start(ctx, embed.Config{FS: packs, Adapter: "packs/digits.pack", Workers: 1, Progress: os.Stderr})
	if err != nil {
		return err
	}
	return errors.Join(train(ctx, sp, epochs), sp.Close())
}

func train(ctx context.Context, sp snakepit.Caller, epochs int) error {
	session := snakepit.Session("digits")
	for e, err := range snakepit.Stream[epoch](ctx, sp, "train", map[string]any{"epochs": epochs}, session) {
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(os.Stdout, "epoch %d: loss %.4f\n", e.Epoch, e.Loss)
	}
	result, err := snakepit.Call[evaluation](ctx, sp, "evaluate", nil, session)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(os.Stdout, "Right on %.1f %% of %d digits that it hasn't seen.\n", 100*result.Accuracy, result.Images)
	return err
}

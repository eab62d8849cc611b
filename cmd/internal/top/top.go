// Package top watches a host's pools and workers: it redraws a terminal's screen, or prints a
// table or a JSON object each interval. One goroutine asks the host, and one reads keys; both end before [Run] does.
//
// Two tables that are redrawn each second need no framework: the terminal is put into raw
// mode by golang.org/x/term, reads time out after a tenth of a second so that the reader can
// end, and a frame is one write. bubbletea and what it brings would be 14 modules and 3 MiB
// in a program that is also its own shim and guard.
package top

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

// Options say what to watch, and where to show it.
type Options struct {
	Interval time.Duration // at least 100 ms
	Count    int           // looks until the end; zero: no end
	Pool     string        // empty: all
	Workers  bool          // begin with the workers
	Charts   bool          // begin with the charts

	JSON   bool
	In     io.Reader // keys, where it's a terminal
	Out    io.Writer
	Getenv func(string) string // LANG and the like, and TERM
}

const (
	leastInterval = 100 * time.Millisecond
	askTimeout    = 5 * time.Second // with a host that doesn't answer
)

// Run watches h until ctx is done, the user leaves, or the options' count is reached.
func Run(ctx context.Context, h backend.Host, o Options) error {
	o.Interval = max(o.Interval, leastInterval)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	samples := make(chan sample)
	var looking sync.WaitGroup
	defer looking.Wait()
	defer cancel()
	looking.Go(func() { look(ctx, h, o, samples) })
	v := newView(o.Workers, asciiOnly(o.Getenv))
	v.charts = o.Charts
	if t := openTerminal(o); t != nil && !o.JSON {
		return onScreen(ctx, t, v, o, samples)
	}
	return inLines(ctx, v, o, samples)
}

// look asks the host once an interval, until ctx ends.
func look(ctx context.Context, h backend.Host, o Options, to chan<- sample) {
	every := time.NewTicker(o.Interval)
	defer every.Stop()
	for {
		select {
		case to <- ask(ctx, h, o.Pool):
		case <-ctx.Done():
			return
		}
		select {
		case <-every.C:
		case <-ctx.Done():
			return
		}
	}
}

func ask(ctx context.Context, h backend.Host, pool string) sample {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	st, err := h.Status(ctx)
	if err != nil {
		return sample{err: err}
	}
	workers, err := h.Workers(ctx)
	return sample{at: time.Now(), status: st, workers: workers, err: err}.of(pool)
}

// inLines prints what was seen, from the second look on, since a rate takes two samples.
func inLines(ctx context.Context, v *view, o Options, samples <-chan sample) error {
	for printed := 0; ; {
		select {
		case <-ctx.Done():
			return nil // Ctrl-C is the usual way to end top
		case s := <-samples:
			if s.err != nil {
				return output.UnlessDone(ctx, s.err)
			}
			v.add(s)
			if v.before == nil {
				continue
			}
		}
		if err := v.print(o, printed == 0); err != nil {
			return err
		}
		printed++
		if printed == o.Count {
			return nil
		}
	}
}

func (v *view) print(o Options, first bool) error {
	if o.JSON {
		return output.JSONLine(o.Out, v.report())
	}
	text := strings.Join(append(v.head(), v.table()...), "\n") + "\n"
	if !first {
		text = "\n" + text
	}
	_, err := io.WriteString(o.Out, text)
	return err
}

// onScreen keeps the terminal's screen up to date. It gives the terminal back as it was,
// however it ends.
func onScreen(ctx context.Context, t *terminal, v *view, o Options, samples <-chan sample) (err error) {
	if err := t.take(); err != nil {
		return fmt.Errorf("the terminal can't be used: %w", err)
	}
	defer func() {
		giveBackErr := t.giveBack()
		if err == nil {
			err = giveBackErr
		}
	}()
	ctx, cancel := context.WithCancel(ctx)
	var typing sync.WaitGroup
	defer typing.Wait()
	defer cancel()
	keys := make(chan byte)
	typing.Go(func() { t.read(ctx, keys) })
	for looks := 0; o.Count == 0 || looks < o.Count; {
		select {
		case <-ctx.Done():
			return nil
		case key, ok := <-keys:
			if !ok || !v.press(key) {
				return nil
			}
		case <-t.resized:
		case s := <-samples:
			v.add(s)
			looks++
		}
		if err := t.draw(v.screen(t.size())); err != nil {
			return err
		}
	}
	return nil
}

// Command web is a web server whose answers come from Python: scikit-learn tells the species of
// irises, and pandas summarizes tables. It runs its workers itself, and ends them with it.
//
//	go run ./examples/web
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/host/embed"
)

// options are what the flags say.
type options struct {
	listen  string
	adapter string
	python  string // the interpreter of an environment that has the SDK and requirements.txt
	workers int
}

func main() {
	var o options
	flag.StringVar(&o.listen, "listen", "127.0.0.1:8080", "the `address` to serve at")
	flag.StringVar(&o.adapter, "adapter", "examples/web/iris.py", "the adapter's `file`")
	flag.StringVar(&o.python, "python", ".venv/bin/python", "the `interpreter` that the workers run on")
	flag.IntVar(&o.workers, "workers", 2, "how many workers answer at once")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends the program at once.
	err := run(ctx, o)
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "web:", err)
		os.Exit(1)
	}
}

// run serves until ctx is done. The order matters: the server ends before its workers, so that
// no request is cut off.
func run(ctx context.Context, o options) (err error) {
	sp, err := embed.Start(ctx, embed.Config{Adapter: o.adapter, Workers: o.workers, Set: []string{"python=" + o.python}, Slog: slog.Default()})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, sp.Close()) }() //nolint:contextcheck // it ends after ctx
	site, err := newSite(ctx, sp)
	if err != nil {
		return err
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", o.listen)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(os.Stdout, "open http://%s/\n", listener.Addr())
	return serve(ctx, listener, site.routes())
}

// serve answers requests until ctx is done, and lets those that run finish.
func serve(ctx context.Context, listener net.Listener, handler http.Handler) error {
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute}
	ended := make(chan error, 1)
	var serving sync.WaitGroup
	defer serving.Wait()
	serving.Go(func() { ended <- server.Serve(listener) })
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Minute) // ReadTimeout and a call fit into that.
	defer cancel()
	if err := server.Shutdown(last); err != nil {
		return err
	}
	if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

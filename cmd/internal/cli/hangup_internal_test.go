//go:build linux

package cli

import (
	"os"
	"sync"
	"syscall"
	"testing"

	"github.com/creack/pty"
)

func TestOnlyAClosedTerminalEndsAHostThatCanReadItsConfigurationAgain(t *testing.T) {
	t.Parallel()
	master, tty, err := pty.Open()
	if err != nil {
		t.Skipf("no pseudo-terminal here: %v", err)
	}
	stop, reread := make(chan os.Signal, 2), make(chan os.Signal, 1)
	h := &hangups{signals: make(chan os.Signal), stop: stop, reread: reread, terminal: openTerminal(tty.Name())}
	ended := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { h.run(ended) })
	defer func() { close(ended); running.Wait(); h.terminal.close() }()

	h.signals <- syscall.SIGHUP
	<-reread // the terminal is there
	_ = tty.Close()
	_ = master.Close()
	for range 3 { // of the kernel, and of the shell
		h.signals <- syscall.SIGHUP
	}
	<-stop
	select {
	case <-stop:
		t.Error("a second signal stops the workers at once")
	case <-reread:
		t.Error("the configuration is read again")
	default:
	}
}

func TestWithoutAConfigurationEverySIGHUPEndsAHost(t *testing.T) {
	t.Parallel()
	stop := make(chan os.Signal, 1)
	h := &hangups{signals: make(chan os.Signal), stop: stop}
	ended := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { h.run(ended) })
	h.signals <- syscall.SIGHUP
	<-stop
	close(ended)
	running.Wait()
}

package cli

import (
	"os"
	"sync"
)

// hangups decides what SIGHUP means. When the terminal is closed the program ends in order, as after
// Ctrl-C. Otherwise someone sent it to have the configuration read again, if the host has a
// configuration file.
type hangups struct {
	signals  chan os.Signal
	stop     chan<- os.Signal
	terminal *terminal // nil: the program has none

	mu     sync.Mutex // guards reread
	reread chan<- os.Signal
}

// run relays signals until ended is closed. Closing a terminal sends several; the first one stops
// the program, and the others don't count as a second Ctrl-C.
func (h *hangups) run(ended <-chan struct{}) {
	stopped := false
	for {
		select {
		case s := <-h.signals:
			if c := h.reader(); c != nil && !h.terminal.closed() {
				offer(c, s)
			} else if !stopped {
				stopped = true
				offer(h.stop, s)
			}
		case <-ended:
			return
		}
	}
}

func (h *hangups) reader() chan<- os.Signal {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.reread
}

func offer(c chan<- os.Signal, s os.Signal) {
	select {
	case c <- s:
	default: // a signal already waits in c
	}
}

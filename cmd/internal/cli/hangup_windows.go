package cli

import "os"

// terminal is empty, since Windows has no SIGHUP.
type terminal struct{}

func (*terminal) closed() bool { return false }
func (*terminal) close()       {}

func newHangups(stop chan<- os.Signal) *hangups { return &hangups{stop: stop} }

func (*hangups) notify(chan<- os.Signal) {}

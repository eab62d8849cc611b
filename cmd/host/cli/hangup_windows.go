package cli

import "os"

// terminal is needed for a signal that there isn't here.
type terminal struct{}

func (*terminal) closed() bool { return false }
func (*terminal) close()       {}

func newHangups(stop chan<- os.Signal) *hangups { return &hangups{stop: stop} }

func (*hangups) notify(chan<- os.Signal) {}

package upgrade

import (
	"os"

	"github.com/snakepit-go/snakepit/internal/envbuilder"
)

// Predecessor is the host that this process is to take over from, before [Inherit] is called.
type Predecessor struct {
	Files []*os.File // the files that [Start] gave to this process; at least one
	// Gone is called when a line can't be sent, because the predecessor has ended or given up.
	Gone func()
}

// AnnounceBuild asks the predecessor to wait until ended is called.
func (p Predecessor) AnnounceBuild(pool string) (ended func()) {
	stop := envbuilder.Repeat(buildingEvery, func() { p.send(buildingPrefix + pool + "\n") })
	return func() {
		stop()
		p.send(builtLine)
	}
}

func (p Predecessor) send(line string) {
	if _, err := p.Files[controlFile].WriteString(line); err != nil {
		p.Gone()
	}
}

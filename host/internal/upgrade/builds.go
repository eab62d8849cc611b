package upgrade

import (
	"os"
	"time"

	"github.com/snakepit-go/snakepit/internal/envbuilder"
)

// Predecessor is the host that this process is to take over from, before [Inherit] is called.
type Predecessor struct {
	Files   []*os.File // the files that [Start] gave to this process; at least one
	Started time.Time  // when this process began to prepare
	// Gone is called when a line can't be sent, because the predecessor has ended or given up.
	Gone func()
}

// AnnounceBuild asks the predecessor to wait until ended is called. The predecessor must be of a
// version that awaits builds: any other version gives up at the first line.
func (p Predecessor) AnnounceBuild(pool string) (ended func()) {
	stop := envbuilder.Repeat(buildingEvery, func() { p.send(buildingPrefix + pool + "\n") })
	return func() {
		stop()
		p.send(builtLine)
	}
}

// ExplainTimeout is AnnounceBuild for a predecessor that doesn't await builds. If the build still
// runs when that predecessor is about to give up, the predecessor gets a line to quote in its error.
func (p Predecessor) ExplainTimeout() (ended func()) {
	left := prepareTimeout - explainAhead - time.Since(p.Started)
	timer := time.AfterFunc(left, func() { p.send(stillBuildingLine) })
	return func() { timer.Stop() }
}

func (p Predecessor) send(line string) {
	if _, err := p.Files[controlFile].WriteString(line); err != nil {
		p.Gone()
	}
}

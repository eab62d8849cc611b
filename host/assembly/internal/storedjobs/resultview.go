package storedjobs

import (
	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// resultView says what one reader gets of a job's result and chunks.
type resultView struct {
	reader forms.Reader
	// hidesPlain says that a value which has only its submitter's form may have more fields than the reader may read.
	hidesPlain bool
}

func (l *Layer) resultViewOf(r driver.Request, job jobwire.Job) resultView {
	isWhole := job.Caller == "" && !job.IsDeclared
	hidesPlain := isWhole && identity.Decode(r.Identity).HasRole() && callids.DeclaresFields(l.cfg.Engine.Tools(""), job.Tool)
	return resultView{reader: forms.ReaderOf(&r), hidesPlain: hidesPlain}
}

// of returns the reader's form of a result or a chunk. It fails with permission_denied if there is none.
func (v resultView) of(payload []byte) ([]byte, error) {
	if v.hidesPlain && !forms.ServesAll(payload) {
		return nil, callids.Undeclared()
	}
	return v.reader.Pick(payload)
}

package upgrade

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// KeepWaiting has the old process wait until stop is called, while this one tries a worker of a pool. The old process
// waits anew after a build, so KeepWaiting reports builds that take no time.
// gone is called if the old process has ended or given up.
func (in *Inheritance) KeepWaiting(pool string, gone func()) (stop func()) {
	return envbuilder.Repeat(keepWaitingEvery, func() {
		if _, err := io.WriteString(in.control, buildingPrefix+pool+"\n"+builtLine); err != nil {
			gone()
		}
	})
}

// refusal is the content of a line with refusedPrefix.
type refusal struct {
	Pool    string `json:"pool"`
	Message string `json:"message"`
	Hint    string `json:"hint"`
}

// Refuse tells the old process why a pool's workers can't start. That process then kills this one.
func (in *Inheritance) Refuse(pool string, why *errdefs.Error) {
	line, _ := json.Marshal(refusal{pool, fmt.Sprintf("%.*s", maxRefusal, why.Message), fmt.Sprintf("%.*s", maxRefusal, why.Hint)}) // texts always encode
	_, _ = fmt.Fprintf(in.control, "%s%s\n", refusedPrefix, line)                                                                   // the old process may be gone
}

// refusalIn returns the error that a line of Refuse stands for, and nil for any other line.
func refusalIn(line string) error {
	var r refusal
	content, ok := strings.CutPrefix(line, refusedPrefix)
	if !ok {
		return nil
	}
	if err := json.Unmarshal([]byte(content), &r); err != nil {
		return unfit(err)
	}
	e := errdefs.New(errdefs.StartFailed, "the new process can't start a worker, so this one goes on")
	e.Message += ": " + r.Message
	e.Hint = r.Hint
	return e.At(errdefs.Where{Pool: r.Pool})
}

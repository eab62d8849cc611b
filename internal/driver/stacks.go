package driver

import (
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Stack is what a thread or an async tool does.
type Stack struct {
	Thread string          `json:"thread" doc:"the thread's name; its id while C code holds the interpreter"`
	Call   string          `json:"call,omitempty" doc:"the id of the call that it runs, if that is known"`
	Frames []errdefs.Frame `json:"frames" doc:"at most 100, the most recent one last"`
	Time   time.Duration   `json:"-"` // for how long the samples have shown this stack
}

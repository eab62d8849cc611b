package plugin

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestTracebackThatShowsTheCommandMatchesNoHint(t *testing.T) {
	t.Parallel()
	const program = `new or exit("Python is too old")`
	command := driver.Command{Args: []string{"-c", program}, Hints: []driver.Hint{{Match: "is too old", Hint: "upgrade it"}}}
	for line, want := range map[string]string{"    " + program: "", "Python is too old": "upgrade it"} {
		s := &startup{spec: driver.Spec{Command: command}, proc: &process{log: &workerLog{tail: []string{line}}}}
		if got := s.hint(errdefs.New(errdefs.StartFailed, "it has ended")); got != want {
			t.Errorf("after %q: %q, want %q", line, got, want)
		}
	}
}

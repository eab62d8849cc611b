package calls

import "github.com/snakepit-go/snakepit/proto/errdefs"

// IsUnexpected reports whether an error has the text of an exception that no tool has meant for its callers. An
// exception with an HTTP status is meant for them. So is an error of snakepit.Public, which has neither bases nor a traceback.
func IsUnexpected(e *errdefs.Error) bool {
	x := e.Exception
	if x == nil || e.Response.HasStatus() {
		return false
	}
	return x.Traceback != "" || (len(x.Bases) > 0 && x.Message != "")
}

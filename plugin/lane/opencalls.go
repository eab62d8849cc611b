package lane

import (
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// OpenCall describes a call of this side that the other side hasn't ended.
type OpenCall struct {
	errdefs.Where

	Size  int       // of its arguments, in bytes
	Began time.Time // Request.Began
}

// OpenCalls lists the open calls that have a Request.Began, the oldest first. After the lane's end it
// lists the calls that were open at that moment.
func (l *Lane) OpenCalls() []OpenCall {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append(l.openCalls(), l.lost...)
}

func (l *Lane) openCalls() (all []OpenCall) {
	for _, c := range l.calls {
		if !c.call.began.IsZero() {
			all = append(all, c.call.Describe())
		}
	}
	slices.SortFunc(all, func(a, b OpenCall) int { return a.Began.Compare(b.Began) })
	return all
}

// Describe says what the call is. The answer never changes.
func (c *Call) Describe() OpenCall { return OpenCall{c.where(), c.size, c.began} }

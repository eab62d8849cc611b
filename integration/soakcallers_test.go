//go:build integration && linux

package integration_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	soakLongCall = time.Second
	// soakMemory is how long after a user's last call the caller may come back to that user.
	soakMemory = soakSessionTTL * 3 / 2
	// shownFaults is how many faults of one kind are printed.
	shownFaults = 5
)

// soakAnswer is what soak.py answers.
type soakAnswer struct {
	Run   string `json:"run"`
	PID   int    `json:"pid"`
	User  string `json:"user"`
	Count int    `json:"count"`
}

// soakUser is a session, with its last answered call.
type soakUser struct {
	name           string
	last           soakAnswer
	sent, answered time.Time
}

// check says what is wrong with the next answer, or nothing. A session may be new only if its TTL may have passed.
func (u *soakUser) check(got soakAnswer, now time.Time) (kind string) {
	switch {
	case got.User != u.name:
		return "another user's memory"
	case got.Count == u.last.Count+1, got.Count == 1 && now.Sub(u.sent) >= soakSessionTTL:
		return ""
	case got.Count > u.last.Count:
		return "call run twice"
	}
	return "answered call lost"
}

// soakCaller makes one call at a time, for users of its own.
type soakCaller struct {
	*soak

	number, calls int
	seconds       float64 // of each call
	mostUsers     int
	dice          *rand.Rand
	users         []*soakUser // by their last answer
}

// newSoakCaller makes a caller of long calls if n isn't below quick. All callers together have fewer users than
// max_sessions, so a refusal means that expired sessions have counted.
func newSoakCaller(s *soak, n, quick int) *soakCaller {
	c := &soakCaller{soak: s, number: n, mostUsers: soakMaxSessions * 9 / 10 / quick, dice: rand.New(rand.NewPCG(1, uint64(n)))}
	if n >= quick {
		c.seconds = soakLongCall.Seconds()
	}
	return c
}

// run lets its last call end after stop is closed.
func (c *soakCaller) run(ctx context.Context, stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		default:
		}
		for len(c.users) > 0 && time.Since(c.users[0].answered) > soakMemory {
			c.users = c.users[1:]
		}
		switch throw := c.dice.IntN(10); {
		case throw == 0:
			c.call(ctx, "")
		case len(c.users) == 0, throw < 6 && len(c.users) < c.mostUsers:
			c.visit(ctx, &soakUser{name: fmt.Sprintf("user-%d-%d", c.number, c.calls)})
		default:
			i := c.dice.IntN(len(c.users))
			u := c.users[i]
			c.users = slices.Delete(c.users, i, i+1)
			c.visit(ctx, u)
		}
	}
}

// visit makes a user's next call. A user whose call has failed makes no further one.
func (c *soakCaller) visit(ctx context.Context, u *soakUser) {
	sent := time.Now()
	got, answered, ok := c.call(ctx, u.name)
	if !ok {
		return
	}
	if kind := u.check(got, answered); kind != "" {
		c.tally.fault(kind, fmt.Sprintf("%s got %+v, %s after %+v", u.name, got, answered.Sub(u.sent), u.last))
	}
	c.tally.count(func(n *soakCounts) {
		switch {
		case u.last.Count == 0:
			n.opened++
		case got.Count == 1:
			n.reopened++
		case sent.Sub(u.answered) > soakSleepAfter:
			n.woken++
		case got.PID != u.last.PID:
			n.moved++
		}
	})
	u.last, u.sent, u.answered = got, sent, answered
	c.users = append(c.users, u)
}

// call gives every second call an id, and repeats every tenth of those. An empty session stands for none.
func (c *soakCaller) call(ctx context.Context, session string) (got soakAnswer, answered time.Time, ok bool) {
	c.calls++
	args := map[string]any{"user": session, "seconds": c.seconds}
	var options []snakepit.CallOption
	if session != "" {
		options = append(options, snakepit.Session(session))
	}
	if c.calls%2 == 0 {
		options = append(options, snakepit.CallID(fmt.Sprintf("call-%d-%d", c.number, c.calls)))
	}
	sent := time.Now()
	if err := c.client.Call(ctx, "visit", args, &got, options...); err != nil {
		c.tally.fault(string(errdefs.ReasonOf(err)), fmt.Sprintf("a call of %q failed after %s: %v", session, time.Since(sent), err))
		return got, answered, false
	}
	answered = time.Now()
	c.tally.count(func(n *soakCounts) {
		n.answered++
		if c.seconds > 0 {
			n.long++
		}
	})
	if c.calls%20 != 0 {
		return got, answered, true
	}
	var again soakAnswer
	err := c.client.Call(ctx, "visit", args, &again, options...)
	switch {
	case err == nil && again == got:
		c.tally.count(func(n *soakCounts) { n.repeated++ })
		return got, answered, true
	case time.Since(sent) < soakResultTTL:
		c.tally.fault("result of an id lost", fmt.Sprintf("the repeat got %+v and %v, after %+v", again, err, got))
	}
	return got, answered, false
}

type soakCounts struct{ answered, long, opened, repeated, moved, woken, reopened, faults int }

// soakTally is what all callers have seen.
type soakTally struct {
	mu        sync.Mutex // guards all below
	all       soakCounts
	kinds     map[string]int // of faults
	newFaults []string
}

func (s *soakTally) count(add func(*soakCounts)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	add(&s.all)
}

func (s *soakTally) counts() soakCounts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}

func (s *soakTally) fault(kind, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.kinds == nil {
		s.kinds = map[string]int{}
	}
	s.all.faults++
	s.kinds[kind]++
	if s.kinds[kind] <= shownFaults {
		s.newFaults = append(s.newFaults, fmt.Sprintf("%s %s: %s", time.Now().Format(time.TimeOnly), kind, text))
	}
}

func (s *soakTally) takeNewFaults() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	faults := s.newFaults
	s.newFaults = nil
	return faults
}

func TestSoaksCheckerAcceptsOnlyTheNextCountOrAnExpiry(t *testing.T) {
	t.Parallel()
	u := &soakUser{name: "ann", last: soakAnswer{Count: 3}}
	for _, c := range []struct {
		got  soakAnswer
		idle time.Duration
		want string
	}{
		{soakAnswer{User: "ann", Count: 4}, 0, ""},
		{soakAnswer{User: "ann", Count: 1}, soakSessionTTL, ""},
		{soakAnswer{User: "ann", Count: 1}, soakSessionTTL - 1, "answered call lost"},
		{soakAnswer{User: "ann", Count: 3}, soakSessionTTL, "answered call lost"},
		{soakAnswer{User: "ann", Count: 5}, 0, "call run twice"},
		{soakAnswer{User: "cy", Count: 4}, 0, "another user's memory"},
	} {
		if got := u.check(c.got, u.sent.Add(c.idle)); got != c.want {
			t.Errorf("%+v after %s is %q, want %q", c.got, c.idle, got, c.want)
		}
	}
}

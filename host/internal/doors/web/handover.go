package web

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/edge"
	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	"github.com/snakepit-go/snakepit/internal/access"
)

// jobsPath is where stored jobs are submitted and listed.
const jobsPath = "/v1/jobs"

// memory is what a server passes to the next process, which may be of another version.
type memory struct {
	TicketKey string         `json:"ticket_key"`
	Logins    []passedLogin  `json:"logins"`
	Keys      edge.Published `json:"keys"`
}

type passedLogin struct {
	Secret string    `json:"secret"`
	Caller string    `json:"caller"` // a reference
	Until  time.Time `json:"until"`
}

func (s *Server) export() json.RawMessage {
	m := memory{TicketKey: s.tickets.Own}
	if s.jwts != nil {
		m.Keys = s.jwts.Published()
	}
	for _, l := range s.logins.list() {
		if l.caller.Valid() == nil {
			m.Logins = append(m.Logins, passedLogin{Secret: l.secret, Caller: l.caller.reference(), Until: l.until})
		}
	}
	text, _ := json.Marshal(m) // Every field has an encoding.
	return text
}

// inherit takes what the last process has exported. The logins wait for restoreLogins, which needs the tokens.
func (s *Server) inherit(text json.RawMessage) {
	var m memory
	if json.Unmarshal(text, &m) != nil || m.TicketKey == "" {
		return
	}
	s.tickets.Own, s.passedLogins = m.TicketKey, m.Logins
	if s.jwts != nil {
		s.jwts.Restore(m.Keys)
	}
}

func (s *Server) restoreLogins(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for _, l := range slices.Backward(s.passedLogins) {
		if c, err := s.byReference(ctx, l.Caller); err == nil {
			s.logins.add(l.Secret, c, time.Until(l.Until))
		}
	}
	s.passedLogins = nil
}

// answerOrRelay gives a request to its route, unless the engine has left. A call goes on under the next
// process, and a subscription ends for its client to renew it. Any other request keeps the engine here.
func (s *Server) answerOrRelay(route Route, w http.ResponseWriter, r *http.Request) error {
	if s.cfg.Edge.Port == nil {
		return s.answer(route, w, r)
	}
	carrier := s.cfg.Edge.Port.Carrier
	switch {
	case !carrier.EnterRequest():
		s.relay(w, r)
		return nil
	case isSubscription(r):
		carrier.LeaveRequest()
		return s.answerUntil(carrier.Left(), route, w, r)
	case strings.HasSuffix(route.Pattern, "/tools/{tool}") && prefersJob(r):
		leave := sync.OnceFunc(carrier.LeaveRequest)
		defer leave()
		r = r.WithContext(context.WithValue(r.Context(), leaveStoreKey{}, leave))
	case isCall(route, r):
		carrier.LeaveRequest()
	default:
		defer carrier.LeaveRequest()
	}
	return s.answer(route, w, r)
}

func prefersJob(r *http.Request) bool {
	return strings.Contains(strings.ToLower(strings.Join(r.Header.Values("Prefer"), ",")), "respond-async")
}

type leaveStoreKey struct{}

// LeaveStore says that a call's request needs this process's store of jobs no longer, so that no upgrade waits for it.
func LeaveStore(ctx context.Context) {
	if leave, isHeld := ctx.Value(leaveStoreKey{}).(func()); isHeld {
		leave()
	}
}

func (s *Server) answerUntil(end <-chan struct{}, route Route, w http.ResponseWriter, r *http.Request) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	watching.Go(func() {
		defer cancel()
		select {
		case <-end:
		case <-ctx.Done():
		}
	})
	return s.answer(route, w, r.WithContext(ctx))
}

// isSubscription reports whether a request lasts for as long as its client wants.
func isSubscription(r *http.Request) bool {
	if r.URL.Path == mcpPath {
		return r.Method == http.MethodGet || r.Header.Get("Mcp-Method") == "subscriptions/listen"
	}
	return policy.Of(r.URL.Path).GetSubscription()
}

// isCall reports whether a request needs the engine only for calls and for its list of tools.
func isCall(route Route, r *http.Request) bool {
	if op := policy.OfRoute(route.Pattern); op != nil && !op.GetToolWork() {
		return false
	}
	needsStore := strings.HasPrefix(r.URL.Path, jobsPath) && !strings.HasSuffix(route.Pattern, "{id}")
	return route.Role == access.Call && r.Method != http.MethodDelete && !needsStore
}

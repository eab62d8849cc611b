package backend

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
	"github.com/snakepit-go/snakepit/proto/values"
)

// SessionDetails is one session, as `sessions show` shows it.
type SessionDetails struct {
	SessionStatus

	Affinity     string         `json:"affinity" doc:"what happens to its calls when its worker is busy or gone: hint, home, strict_queue or strict_fail_fast"`
	Availability string         `json:"availability" doc:"strict if another node takes the session over when its node is lost; local if the session stays on its node"`
	FormerPools  []string       `json:"former_pools,omitempty" doc:"the pools that had it before it moved; a call that names one of them follows the session"`
	Concurrent   bool           `json:"concurrent" doc:"true: its calls run at the same time"`
	TTL          float64        `json:"ttl" doc:"seconds without a call after which it expires; 0: it never expires"`
	Use          *SessionUse    `json:"use,omitempty" doc:"the session's recent and current calls; absent if the node that owns it doesn't answer"`
	StateBytes   int            `json:"state_bytes" doc:"size of its state, keys included"`
	State        []SessionValue `json:"state" doc:"its state, ctx.session.state in Python, sorted by key"`
}

// SessionUse is how a session is used.
type SessionUse struct {
	UsedAt  time.Time `json:"used_at" doc:"when its last call ended, or when its node took the session over or started, unless a single host was stopped in order; the current time while a call runs"`
	Running int       `json:"running" doc:"its calls that are on a worker"`
	Waiting int       `json:"waiting" doc:"its calls that wait for their turn or for a worker"`
}

// SessionValue is a key of a session's state with its value.
type SessionValue struct {
	Key     string `json:"key" doc:"the key"`
	Version uint64 `json:"version" doc:"grows with each change of the value"`
	Bytes   int    `json:"bytes" doc:"size of the value, as the host keeps it"`
	Value   any    `json:"value" doc:"the value, as \"snakepit call\" prints one"`
}

func sessionDetailsOf(d host.SessionDetails) SessionDetails {
	out := SessionDetails{
		SessionStatus: sessionOf(d.SessionStatus), Affinity: string(d.Affinity), Availability: string(d.Availability), Concurrent: d.Concurrent,
		FormerPools: d.FormerPools, TTL: max(d.TTL, 0).Seconds(), State: []SessionValue{},
	}
	if out.Affinity == "" {
		out.Affinity = string(driver.AffinityHint)
	}
	if out.Availability == "" {
		out.Availability = string(driver.AvailabilityStrict)
	}
	if u := d.Use; u != nil {
		out.Use = &SessionUse{UsedAt: u.UsedAt, Running: u.Running, Waiting: u.Waiting}
	}
	for _, key := range slices.Sorted(maps.Keys(d.State)) {
		v := d.State[key]
		out.StateBytes += len(key) + len(v.Bytes)
		out.State = append(out.State, SessionValue{Key: key, Version: v.Version, Bytes: len(v.Bytes), Value: valueText(v.Bytes)})
	}
	return out
}

// valueText is a value as JSON. Data that the SDK hasn't written may not decode as a value,
// and is then shown as bytes.
func valueText(data []byte) json.RawMessage {
	if text, err := values.ToJSON(data); err == nil {
		return text
	}
	text, _ := json.Marshal(data) // base64, as bytes in a value
	return text
}

// Session implements Host.
func (h remote) Session(ctx context.Context, id string) (SessionDetails, error) {
	d, err := h.SessionDetails(ctx, id)
	if err != nil {
		return SessionDetails{}, err
	}
	return sessionDetailsOf(sessionDetailsFromWire(d)), nil
}

// Session implements Host.
func (h embedded) Session(ctx context.Context, id string) (SessionDetails, error) {
	d, err := h.SessionDetails(ctx, id)
	if err != nil {
		return SessionDetails{}, err
	}
	return sessionDetailsOf(d), nil
}

func sessionDetailsFromWire(w *snakepitv1.GetSessionResponse) host.SessionDetails {
	d := host.SessionDetails{SessionStatus: sessionFromWire(w.GetStatus()), State: map[string]driver.StateValue{}}
	d.TTL = micros(w.GetTtlUs())
	d.Affinity = driver.Affinity(w.GetAffinity())
	d.Concurrent = w.GetConcurrent()
	d.FormerPools = w.GetFormerPools()
	d.Availability = driver.Availability(w.GetAvailability())
	if u := w.GetUse(); u != nil {
		d.Use = &driver.SessionUse{UsedAt: date(u.GetUsedAt()), ExpiresAt: date(u.GetExpiresAt()), Running: int(u.GetRunning()), Waiting: int(u.GetWaiting())}
	}
	for _, v := range w.GetState() {
		d.State[v.GetKey()] = driver.StateValue{Bytes: v.GetValue(), Version: v.GetVersion()}
	}
	return d
}

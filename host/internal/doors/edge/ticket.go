package edge

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"time"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// TicketLife is how long a ticket can begin requests.
const TicketLife = time.Minute

const (
	table, record = "http", "ticket-key"
	// writeWait bounds the write of the key, which the cluster's first ticket causes.
	writeWait = 2 * time.Second
	// lagWait is how long a node waits for the key that another node may just have written.
	lagWait  = 500 * time.Millisecond
	timeSize = 8
)

// TicketSealer makes and opens tickets. It's safe for concurrent use.
type TicketSealer struct {
	// Shared holds the cluster's key; nil: the host is by itself.
	Shared replicated.RecordStore
	// Own is the key of a host by itself, and of a node whose cluster can't store a key yet.
	Own string
}

// Seal returns a ticket, and the time at which it expires.
func (s TicketSealer) Seal(ctx context.Context, credential, address string) (string, time.Time) {
	expires := time.Now().Add(TicketLife).Truncate(time.Second)
	content := binary.BigEndian.AppendUint64(nil, uint64(expires.Unix())) //nolint:gosec // The time is after 1970.
	sealed := cipherOf(s.sealingKey(ctx)).Seal(nil, nil, append(content, credential...), []byte(address))
	return base64.RawURLEncoding.EncodeToString(sealed), expires
}

// Open returns the credential of a ticket, or fails with unauthenticated.
func (s TicketSealer) Open(ctx context.Context, ticket, address string) (string, error) {
	sealed, err := base64.RawURLEncoding.Strict().DecodeString(ticket)
	if err != nil {
		return "", refusal("is malformed")
	}
	content, err := cipherOf(s.Own).Open(nil, nil, sealed, []byte(address))
	if err != nil && s.Shared != nil {
		content, err = cipherOf(s.awaitKey(ctx)).Open(nil, nil, sealed, []byte(address))
	}
	if err != nil || len(content) < timeSize {
		return "", refusal("is for another address or another host")
	}
	expires := time.Unix(int64(binary.BigEndian.Uint64(content)), 0) //nolint:gosec // Seal has written it.
	if time.Now().After(expires) {
		return "", refusal("expired at " + expires.UTC().Format(time.RFC3339))
	}
	return string(content[timeSize:]), nil
}

func (s TicketSealer) sealingKey(ctx context.Context) string {
	if s.Shared == nil {
		return s.Own
	}
	if _, exists := s.Shared.Get(table, record); exists {
		return s.key()
	}
	writing, cancel := context.WithTimeout(ctx, writeWait)
	defer cancel()
	_, err := s.Shared.Put(writing, table, record, []byte(rand.Text()+rand.Text()), replicated.Absent)
	if errdefs.ReasonOf(err) == errdefs.Conflict { // Another node was first.
		return s.awaitKey(ctx)
	}
	return s.key()
}

func (s TicketSealer) awaitKey(ctx context.Context) string {
	changed := s.Shared.Changed(table)
	if _, exists := s.Shared.Get(table, record); !exists {
		select {
		case <-changed:
		case <-time.After(lagWait):
		case <-ctx.Done():
		}
	}
	return s.key()
}

// key returns the cluster's key, or else the node's own.
func (s TicketSealer) key() string {
	if shared, exists := s.Shared.Get(table, record); exists {
		return string(shared.Value)
	}
	return s.Own
}

func cipherOf(key string) cipher.AEAD {
	sum := sha256.Sum256([]byte(key))
	block, _ := aes.NewCipher(sum[:])             // It fails only for a key of another size.
	gcm, _ := cipher.NewGCMWithRandomNonce(block) // It fails only for another cipher.
	return gcm
}

func refusal(why string) error {
	e := errdefs.New(errdefs.Unauthenticated, "the ticket %s", why)
	e.Hint = "POST /v1/tickets makes a ticket for one GET address, which is valid for a minute"
	return e
}

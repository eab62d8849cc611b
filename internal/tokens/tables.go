package tokens

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	sharedTable  = replicated.Tokens // an entry in JSON for each name
	revokedTable = "revoked-tokens"  // for each id, the time at which its token expires, as in RFC 3339
	// writeTimeout bounds one write. It outlasts an election with the slowest timing.
	writeTimeout = 8 * time.Second
)

// tables reads and writes the registry's records of tokens.
type tables struct{ replicated.RecordStore }

func (t tables) entries(table string) map[string]entry {
	all := map[string]entry{}
	for _, r := range t.List(table) {
		if e, ok := entryOf(r); ok {
			all[r.Key] = e
		}
	}
	return all
}

func entryOf(r replicated.Record) (e entry, ok bool) {
	err := json.Unmarshal(r.Value, &e)
	return e, err == nil
}

func (t tables) revocations() revocations {
	all := revocations{}
	for _, r := range t.List(revokedTable) {
		all[id(r.Key)], _ = time.Parse(time.RFC3339, string(r.Value)) // after an error it's kept for ever
	}
	return all
}

// share writes a token. It fails with exists if another token has the name, unless that token is revoked in s, or e is its rotation.
func (t tables) share(ctx context.Context, e entry, s *state) error {
	value, err := json.Marshal(e)
	if err != nil {
		return err
	}
	for {
		r, _ := t.Get(sharedTable, e.Token.Name) // a missing record has the version replicated.Absent
		if old, ok := entryOf(r); ok && (old.ID != e.ID || old.Tie != e.Tie) && !s.hasEnded(old) && !e.succeeds(old) {
			return nameTaken(e.Token.Name)
		}
		err := t.put(ctx, sharedTable, replicated.Record{Key: e.Token.Name, Value: value, Version: r.Version})
		if errdefs.ReasonOf(err) != errdefs.Conflict {
			return err
		}
		sleep.For(ctx, spreadTime) // Another node has written first, and this node has yet to see what.
	}
}

// revoke writes the revocations that the registry lacks.
func (t tables) revoke(ctx context.Context, all revocations) error {
	for token, expires := range all {
		if _, found := t.Get(revokedTable, string(token)); found {
			continue
		}
		r := replicated.Record{Key: string(token), Value: []byte(expires.UTC().Format(time.RFC3339)), Version: replicated.AnyVersion}
		if err := t.put(ctx, revokedTable, r); err != nil {
			return err
		}
	}
	return nil
}

// sweep deletes the records of revoked tokens, and then the revocations that are obsolete.
func (t tables) sweep(ctx context.Context, s *state) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	written := t.revocations()
	for _, r := range t.List(sharedTable) {
		e, _ := entryOf(r)
		if _, found := written[e.ID]; !found && !s.hasEnded(e) {
			continue
		}
		if err := t.Delete(ctx, sharedTable, r.Key, r.Version); err != nil {
			return err
		}
	}
	for token, expires := range written {
		later, isReplaced := s.successor(token)
		_, isWritten := written[later]
		if needless := isObsolete(expires) || (isReplaced && isWritten); !needless {
			continue
		}
		if err := t.Delete(ctx, revokedTable, string(token), replicated.AnyVersion); err != nil {
			return err
		}
	}
	return nil
}

func (t tables) remove(ctx context.Context, table, key string) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	return t.Delete(ctx, table, key, replicated.AnyVersion)
}

// put writes r if the record has r's version.
func (t tables) put(ctx context.Context, table string, r replicated.Record) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	_, err := t.Put(ctx, table, r.Key, r.Value, r.Version)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errdefs.New(errdefs.NoQuorum, "no majority of the nodes has answered")
	}
	return err
}

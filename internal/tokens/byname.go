package tokens

import (
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
)

// moment is a time in nanoseconds since 1970. It orders the tokens and revocations of one name.
type moment int64

// idOfName returns the id whose revocation ends all tokens of a name that were made up to a moment.
func idOfName(name string, upTo moment) id {
	return id(name + "@" + strconv.FormatInt(int64(upTo), 10))
}

// asName is the inverse of idOfName.
func (i id) asName() (name string, upTo moment, ok bool) {
	name, digits, _ := strings.Cut(string(i), "@")
	n, err := strconv.ParseInt(digits, 10, 64)
	return name, moment(n), err == nil
}

// now returns a moment after all that this node knows of a name, even if its clock is behind.
func (s *state) now(name string) moment {
	return max(moment(time.Now().UnixNano()), s.Ended[name]+1, s.Shared[name].Made+1, s.Tied[name].Made+1)
}

// successor returns the later revocation of the same name that makes one needless.
func (s *state) successor(token id) (later id, found bool) {
	name, upTo, ok := token.asName()
	return idOfName(name, s.Ended[name]), ok && upTo < s.Ended[name]
}

// hasEnded reports whether a token is revoked, by its secret or by its name.
func (s *state) hasEnded(e entry) bool {
	upTo, found := s.Ended[e.Token.Name]
	return s.isRevoked(e.ID) || (found && e.Made <= upTo)
}

// refuses is hasEnded for a file. It examines the file only if its name was ever revoked.
func (s *state) refuses(t access.Token) bool {
	if _, found := s.Ended[t.Name]; !found {
		return s.isRevoked(idOf(t))
	}
	return s.hasEnded(s.entryFor(t))
}

// madeAt returns when a file's token was made. The file's text has no such field.
// A file that has just gone counts as new, so that nothing is revoked for it.
func (s *state) madeAt(t access.Token) moment {
	if s.isTied(t) {
		return s.Tied[t.Name].Made
	}
	if made, found := s.Dated[idOf(t)]; found {
		return made
	}
	info, err := os.Stat(s.dir.file(t.Name))
	if err != nil {
		return s.now(t.Name)
	}
	return min(moment(info.ModTime().UnixNano()), s.now(t.Name))
}

// write stores a new token's file, with a time after the last revocation of its name.
func (s *state) write(t access.Token) error {
	if err := access.Write(s.dir.Folder(), t); err != nil {
		return err
	}
	made := time.Unix(0, int64(s.now(t.Name)))
	_ = os.Chtimes(s.dir.file(t.Name), made, made) // it matters only if the file is refused
	if s.refuses(t) {                              // Some file systems round times down.
		return os.Chtimes(s.dir.file(t.Name), made, made.Add(2*time.Second))
	}
	return nil
}

// writeNamesake stores a token whose name the cluster has already, for scripts that create a name on
// each node. A new secret is this node's own. A certificate has one set of rights on all nodes.
func (s *state) writeNamesake(t access.Token, secret string) (Outcome, error) {
	shared := s.Shared[t.Name]
	switch {
	case s.IsNode && shared.ID != idOf(t):
		warning := "only this node accepts the new token, because the cluster has another token " + t.Name + ", which stays valid; revoking the name ends both"
		return Outcome{Secret: secret, Warning: warning}, s.write(t)
	case s.IsNode && sameRights(shared.Token, t):
		return Outcome{Shared: true}, s.write(shared.Token)
	}
	return Outcome{}, nameTaken(t.Name)
}

// sameRights is sameToken, but allows for the time that a script with --expires takes from node to node.
func sameRights(a, b access.Token) bool {
	if a.Expires.After(time.Now()) && a.Expires.Sub(b.Expires).Abs() < time.Hour {
		a.Expires = b.Expires
	}
	return sameToken(a, b)
}

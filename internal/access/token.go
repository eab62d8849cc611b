package access

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Folder is the name of the folder of tokens in a data directory. It has a file NAME.json for each.
const Folder = "tokens"

// Token is what a token's file holds. The secret itself isn't stored.
type Token struct {
	Name        string    `json:"name" doc:"the token's name, which says whose it is"`
	Role        Role      `json:"role" doc:"read, call, operate or admin"`
	Pools       []string  `json:"pools,omitempty" doc:"the only pools that it may use"`
	Tools       []string  `json:"tools,omitempty" doc:"the only tools that it may call; * is any text"`
	Rate        float64   `json:"rate,omitempty" doc:"how many requests it may make per second"`
	MaxBody     int64     `json:"max_body,omitempty" doc:"how many bytes one request may have"`
	MaxRequests int64     `json:"max_requests,omitempty" doc:"how many requests it may have at once"`
	Expires     time.Time `json:"expires,omitzero" doc:"when it ends; absent: never"`
	Hash        string    `json:"sha256,omitempty" doc:"the SHA-256 hash of its secret"`
	Certificate bool      `json:"certificate,omitempty" doc:"it has no secret, and is for the client certificate with its name"`
	// Former is new in format 2 of a token's file, which only a rotated token has.
	Former FormerSecret `json:"former,omitzero" doc:"the secret before the last rotation"`
	// Suspended says that the token comes from a backup, and isn't confirmed yet. No file has it.
	Suspended bool `json:"suspended,omitempty" doc:"it comes from a restored backup, and is refused until it's confirmed"`
}

// FormerSecret is the secret that a rotation has replaced.
type FormerSecret struct {
	Hash  string    `json:"sha256" doc:"its SHA-256 hash"`
	Until time.Time `json:"until" doc:"when it ends"`
}

func hashOf(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

func (t Token) check() error {
	switch {
	case !names.Valid(t.Name):
		return errdefs.New(errdefs.InvalidArguments, "the name %q isn't up to 64 letters, digits, '_', '.' and '-', a letter or digit first", t.Name)
	case !slices.Contains(Roles(), string(t.Role)):
		return errdefs.New(errdefs.InvalidArguments, "the role %q isn't one of %s", t.Role, strings.Join(Roles(), ", "))
	case !t.mayBeNarrowed():
		return errdefs.New(errdefs.InvalidArguments, "only the role call can be narrowed to tools, and only call and operate to pools")
	case slices.ContainsFunc(t.Pools, func(pool string) bool { return !names.Valid(pool) }):
		return errdefs.New(errdefs.InvalidArguments, "%q aren't names of pools", t.Pools)
	case !(t.Rate >= 0 && t.Rate <= 1e9) || t.MaxBody < 0 || t.MaxRequests < 0:
		return errdefs.New(errdefs.InvalidArguments, "a limit must be a positive number")
	}
	return nil
}

// mayBeNarrowed reports whether the token's role allows its lists of tools and pools.
func (t Token) mayBeNarrowed() bool {
	if len(t.Tools) > 0 {
		return t.Role == Call
	}
	if len(t.Pools) > 0 {
		return t.Role == Call || t.Role == Operate
	}
	return true
}

// Create stores a token, and returns its secret, which isn't stored. A token for a certificate has no secret.
func Create(dir string, t Token) (secret string, err error) {
	t, secret, err = Mint(t)
	if err == nil {
		err = Write(dir, t)
	}
	if err != nil {
		return "", err
	}
	return secret, nil
}

// Mint checks a token, and returns it with the hash of a new secret. It stores nothing.
func Mint(t Token) (_ Token, secret string, err error) {
	t.Hash, t.Former, t.Suspended = "", FormerSecret{}, false
	if !t.Certificate {
		secret = "spk_" + rand.Text() + rand.Text()
		t.Hash = hashOf(secret)
	}
	return t, secret, t.check()
}

// Write stores a token of [Mint] as a file. It fails with exists if the name has a file.
func Write(dir string, t Token) error { return write(dir, t, os.Link) }

// Replace is [Write] for a token that has a file already. No reader finds the file missing.
func Replace(dir string, t Token) error { return write(dir, t, os.Rename) }

func write(dir string, t Token, place func(from, to string) error) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, ".new")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }() // the token has its own name by then
	if err := errors.Join(json.NewEncoder(f).Encode(t), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err = place(f.Name(), filepath.Join(dir, t.Name+".json")); errors.Is(err, fs.ErrExist) {
		return errdefs.New(errdefs.Exists, "there is a token %s already: rotate it, or choose another name", t.Name)
	}
	return err
}

// Revoke removes a token.
func Revoke(dir, name string) error {
	err := fs.ErrNotExist
	if names.Valid(name) {
		err = os.Remove(filepath.Join(dir, name+".json"))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return errdefs.New(errdefs.InvalidArguments, "no token %q in %s", name, dir)
	}
	return err
}

// List reads the tokens, sorted by name. If some files are wrong, it returns their errors and the
// tokens of all other files.
func List(dir string) (all []Token, err error) {
	r := new(reading).again(dir)
	all, _ = r.tokens()
	return all, r.err
}

// read reads a token's file. It refuses unknown fields, because a misspelled field would leave the token wider than was meant.
func read(path string) (t Token, err error) {
	text, err := os.ReadFile(path)
	if err == nil {
		text, err = userfile.Text(text)
	}
	if err != nil {
		return t, err
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return t, errors.New("the file is empty")
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&t); err != nil {
		return t, err
	}
	t.Name = strings.TrimSuffix(filepath.Base(path), ".json")
	return t, t.check()
}

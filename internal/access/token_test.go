package access_test

import (
	"crypto/sha256"
	"encoding/hex"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func create(t *testing.T, dir string, token access.Token) (secret string) {
	t.Helper()
	secret, err := access.Create(dir, token)
	if err != nil {
		t.Fatal(err)
	}
	return secret
}

func writeFile(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func wantReason(t *testing.T, what string, err error, want errdefs.Reason) {
	t.Helper()
	if err == nil || errdefs.ReasonOf(err) != want {
		t.Errorf("%s: got %v, want %s", what, err, want)
	}
}

func sha(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

func TestTokenIsStoredWithTheHashOfItsSecretAndNotTheSecret(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), access.Folder)
	want := access.Token{
		Name: "shop", Role: access.Call, Pools: []string{"ml"}, Tools: []string{"a*"},
		Rate: 2.5, MaxBody: 100, MaxRequests: 3, Expires: time.Date(2100, 1, 2, 3, 4, 5, 0, time.UTC),
	}
	secret := create(t, dir, want)
	want.Hash = sha(secret)

	all, err := access.List(dir)
	if diff := cmp.Diff([]access.Token{want}, all); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	text, err := os.ReadFile(filepath.Join(dir, "shop.json"))
	if err != nil || strings.Contains(string(text), secret) {
		t.Errorf("the file has %s, %v", text, err)
	}
	if other := create(t, dir, access.Token{Name: "other", Role: access.Call}); other == secret || len(other) < 50 {
		t.Errorf("the secrets are %q and %q", secret, other)
	}
}

func TestOnlyItsOwnerCanReadTheFolderOfTokens(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), access.Folder)
	create(t, dir, access.Token{Name: "shop", Role: access.Call})
	for _, path := range []string{dir, filepath.Join(dir, "shop.json")} {
		stat, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if runtime.GOOS != "windows" && stat.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %s", path, stat.Mode())
		}
	}
}

func TestWrongTokenIsNotCreated(t *testing.T) {
	t.Parallel()
	for what, token := range map[string]access.Token{
		"no name":                    {Role: access.Call},
		"a path as name":             {Name: "../a", Role: access.Call},
		"a session's prefix as name": {Name: "a/b", Role: access.Call},
		"no role":                    {Name: "a"},
		"the role any":               {Name: "a", Role: access.Any},
		"an operator with tools":     {Name: "a", Role: access.Operate, Tools: []string{"x"}},
		"a reader with pools":        {Name: "a", Role: access.Read, Pools: []string{"x"}},
		"an admin with pools":        {Name: "a", Role: access.Admin, Pools: []string{"x"}},
		"a pool without a name":      {Name: "a", Role: access.Call, Pools: []string{""}},
		"a negative rate":            {Name: "a", Role: access.Call, Rate: -1},
		"a rate that is no number":   {Name: "a", Role: access.Call, Rate: math.NaN()},
		"a negative body":            {Name: "a", Role: access.Call, MaxBody: -1},
		"negative requests":          {Name: "a", Role: access.Call, MaxRequests: -1},
	} {
		dir := t.TempDir()
		_, err := access.Create(dir, token)
		wantReason(t, what, err, errdefs.InvalidArguments)
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("%s has left %v", what, left)
		}
	}
}

func TestOneOfManyWhoCreateTheSameNameGetsIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secrets := make(chan string, 8)
	var creating sync.WaitGroup
	for range cap(secrets) {
		creating.Go(func() {
			secret, err := access.Create(dir, access.Token{Name: "shop", Role: access.Call})
			if err != nil {
				wantReason(t, "a later one", err, errdefs.Exists)
				return
			}
			secrets <- secret
		})
	}
	creating.Wait()
	all, err := access.List(dir)
	files, _ := os.ReadDir(dir)
	if err != nil || len(secrets) != 1 || len(files) != 1 || all[0].Hash != sha(<-secrets) {
		t.Errorf("%d secrets, files %v, tokens %v, %v", len(secrets), files, all, err)
	}
}

func TestRevokeRemovesOnlyATokenOfItsFolder(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	dir := filepath.Join(parent, access.Folder)
	create(t, dir, access.Token{Name: "shop", Role: access.Call})
	writeFile(t, parent, "beside.json", "{}")

	wantReason(t, "a path", access.Revoke(dir, "../beside"), errdefs.InvalidArguments)
	if _, err := os.Stat(filepath.Join(parent, "beside.json")); err != nil {
		t.Error(err)
	}
	if err := access.Revoke(dir, "shop"); err != nil {
		t.Error(err)
	}
	wantReason(t, "the second time", access.Revoke(dir, "shop"), errdefs.InvalidArguments)
}

func TestListNamesWrongFilesAndReturnsTheOthers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, dir, "copied.json", "\ufeff"+`{"name": "original", "role": "read"}`)
	writeFile(t, dir, "misspelled.json", `{"role": "call", "pool": ["ml"]}`)
	writeFile(t, dir, "emptied.json", "")
	writeFile(t, dir, "king.json", `{"role": "king"}`)
	writeFile(t, dir, "notes.txt", "no token")

	all, err := access.List(dir)
	if diff := cmp.Diff([]access.Token{{Name: "copied", Role: access.Read}}, all); diff != "" {
		t.Error(diff)
	}
	for name, want := range map[string]bool{"misspelled.json": true, "king.json": true, "is empty": true, "token revoke emptied": true, "notes.txt": false} {
		if err == nil || strings.Contains(err.Error(), name) != want {
			t.Errorf("%s in %v", name, err)
		}
	}
	if all, err := access.List(filepath.Join(dir, "absent")); all != nil || err != nil {
		t.Errorf("without a folder: %v, %v", all, err)
	}
}

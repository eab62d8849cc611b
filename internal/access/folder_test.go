package access_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestFailedReadingRefusesRequestsAndRevokesNothing(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"", "shop.json"} {
		dir := filepath.Join(t.TempDir(), access.Folder)
		secret := create(t, dir, access.Token{Name: "shop", Role: access.Call})
		s, path := access.NewStore(dir, nil), filepath.Join(dir, name)
		_, _ = s.Files()
		p, err := s.BySecret(t.Context(), secret)
		// A link to itself can't be read, not even by root.
		if err := errors.Join(err, os.Rename(path, path+".aside"), os.Symlink(path, path)); err != nil {
			t.Fatal(err)
		}
		_, _ = s.Files()
		_, err = s.BySecret(t.Context(), secret)
		wantReason(t, "its secret", err, errdefs.HostUnreachable)
		wantReason(t, "a login's request", p.Enter(), errdefs.HostUnreachable)
		if err := errors.Join(p.Valid(), os.Remove(path), os.Rename(path+".aside", path)); err != nil {
			t.Fatal(err)
		}
		_, _ = s.Files()
		if again, err := s.BySecret(t.Context(), secret); err != nil || again != p {
			t.Errorf("afterwards: %v, %v", again, err)
		}
	}
}

// settledStore has read a folder that hasn't changed for an hour. It doesn't run.
func settledStore(tb testing.TB, tokens int) *access.Store {
	tb.Helper()
	dir, then := tb.TempDir(), time.Now().Add(-time.Hour)
	var errs []error
	for i := range tokens {
		errs = append(errs, os.WriteFile(fmt.Sprintf("%s/t%d.json", dir, i), fmt.Appendf(nil, `{"role": "call", "sha256": "%064d"}`, i), 0o600))
	}
	errs = append(errs, os.Chtimes(dir, then, then))
	s := access.NewStore(dir, nil)
	_, err := s.Files()
	if err := errors.Join(append(errs, err)...); err != nil {
		tb.Fatal(err)
	}
	return s
}

func TestWrongTokenWaitsForNoReadingOfAnUnchangedFolder(t *testing.T) {
	t.Parallel()
	_, err := settledStore(t, 3).BySecret(t.Context(), "wrong")
	wantReason(t, "a wrong token", err, errdefs.Unauthenticated)
}

func BenchmarkWrongToken(b *testing.B) {
	for _, tokens := range []int{3, 3000} {
		b.Run(strconv.Itoa(tokens), func(b *testing.B) {
			s := settledStore(b, tokens)
			for b.Loop() {
				_, _ = s.BySecret(b.Context(), "wrong")
			}
		})
	}
}

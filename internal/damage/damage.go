// Package damage spoils stored files for tests, as a failing disk or a careless copy would.
package damage

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	countVariable = "SNAKEPIT_TEST_FAULTS"
	blockSize     = 4096
)

// Count returns how many faults a test should try: SNAKEPIT_TEST_FAULTS, or else usual.
func Count(tb testing.TB, usual int) int {
	tb.Helper()
	text := os.Getenv(countVariable)
	if text == "" {
		return usual
	}
	count, err := strconv.Atoi(text)
	if err != nil {
		tb.Fatalf("%s: %v", countVariable, err)
	}
	return count
}

// Inflict damages one file below dir, and says how. The seed chooses the kind of file, the file, the place, and
// one of four faults: a flipped bit, a zeroed block, a cut, a deletion. A large kind of file is chosen more often.
// Logs and what was set aside are spared.
func Inflict(tb testing.TB, dir string, seed int) string {
	tb.Helper()
	dice := rand.New(rand.NewPCG(uint64(seed), 0)) //nolint:gosec // a test must be repeatable
	kinds, err := filesByKind(dir)
	if err != nil || len(kinds) == 0 {
		tb.Fatalf("%s has %d kinds of files (%v)", dir, len(kinds), err)
	}
	files := kinds[dice.IntN(len(kinds))]
	name := files[dice.IntN(len(files))]
	fault, err := spoil(filepath.Join(dir, name), seed%4, dice)
	if err != nil {
		tb.Fatal(err)
	}
	return name + ": " + fault
}

// filesByKind groups the files whose paths differ only in numbers and hashes. A kind with a file of several blocks is
// listed three times.
func filesByKind(dir string) (kinds [][]string, err error) {
	number := regexp.MustCompile(`[0-9a-f-]*[0-9][0-9a-f-]*`)
	files, weights := map[string][]string{}, map[string]int{}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		isSpared := strings.HasPrefix(name, "logs/") || strings.Contains(name, ".torn") || strings.Contains(name, ".bad")
		if err != nil || isSpared || !e.Type().IsRegular() {
			return err
		}
		st, err := e.Info()
		if err != nil || st.Size() == 0 {
			return err
		}
		kind := number.ReplaceAllString(name, "N")
		files[kind], weights[kind] = append(files[kind], name), max(weights[kind], 1)
		if st.Size() > 8*blockSize {
			weights[kind] = 3
		}
		return nil
	})
	for _, kind := range slices.Sorted(maps.Keys(files)) {
		kinds = append(kinds, slices.Repeat([][]string{files[kind]}, weights[kind])...)
	}
	return kinds, err
}

func spoil(path string, fault int, dice *rand.Rand) (string, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	at := usedPlace(content, dice)
	var what string
	switch fault {
	case 0:
		content[at] ^= 1 << dice.IntN(8)
		what = "a flipped bit"
	case 1:
		at -= at % blockSize
		clear(content[at:min(at+blockSize, len(content))])
		what = "a zeroed block"
	case 2:
		content, what = content[:at], "a cut"
	default:
		return "deleted", os.Remove(path)
	}
	return fmt.Sprintf("%s at %d", what, at), os.WriteFile(path, content, 0o600)
}

// usedPlace returns an offset in a sector that isn't blank, since much of a preallocated file is.
func usedPlace(content []byte, dice *rand.Rand) int {
	const sector = 64
	var used []int
	for at := 0; at < len(content); at += sector {
		if len(bytes.Trim(content[at:min(at+sector, len(content))], "\x00")) > 0 {
			used = append(used, at)
		}
	}
	if len(used) == 0 {
		return dice.IntN(len(content))
	}
	return min(used[dice.IntN(len(used))]+dice.IntN(sector), len(content)-1)
}

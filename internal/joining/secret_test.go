package joining_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/joining"
)

const sample = "0123456789abcdef"

func saved(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(content), 0o440); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSecretIsReadAsPeopleSaveIt(t *testing.T) {
	t.Parallel()
	utf16 := "\xff\xfe" + strings.Join(strings.Split(sample+"\r\n", ""), "\x00") + "\x00"
	for content, want := range map[string]string{
		sample + "\n": sample, "\xef\xbb\xbf" + sample + "\r\n": sample, utf16: sample, "\x80 " + sample: "\x80 " + sample,
	} {
		if got, err := joining.ReadSecret(saved(t, content)); string(got) != want {
			t.Errorf("%q: %q, %v", content, got, err)
		}
	}
	for content, want := range map[string]string{
		"": "too short", "changeme\n": "too short", strings.Repeat("ab", 20): "too easy", strings.Repeat(sample, 5000): "64 KiB",
	} {
		if _, err := joining.ReadSecret(saved(t, content)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.20q: %v", content, err)
		}
	}
}

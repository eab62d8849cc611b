package lineends_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/lineends"
)

func TestOnlyALoneCRChanges(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"": "", "a\nb\r\n": "a\nb\r\n", "\ra\r\rb\r": "\na\n\nb\n", "a\r\r\nb": "a\n\r\nb"} {
		given := []byte(text)
		if got := lineends.Normalize(given); string(got) != want || string(given) != text {
			t.Errorf("%q gives %q and is now %q, want %q", text, got, given, want)
		}
	}
}

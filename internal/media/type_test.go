package media_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/media"
)

func TestAFileHasItsTypeUnlessABrowserWouldRunIt(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]string{
		{"Report.CSV", "BMI,age\n", "text/csv"},
		{"a.xlsx", "PK\x03\x04", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"},
		{"", "RIFF\x00\x00\x00\x00WAVEfmt ", "audio/wav"},
		{"photo.png", "\xff\xd8\xff\xe0", "image/jpeg"},
		{"a.txt", "<html><script>", "text/plain"},
		{"a.html", "<html><script>", media.UnknownType},
		{"a.svg", "<?xml version=\"1.0\"?><svg/>", media.UnknownType},
		{"a.js", "alert(1)", media.UnknownType},
		{"", "<html>", media.UnknownType},
	} {
		if got := media.TypeOf(c[0], []byte(c[1])); got != c[2] {
			t.Errorf("%q: %s, want %s", c[0], got, c[2])
		}
	}
}

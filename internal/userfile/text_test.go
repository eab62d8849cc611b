package userfile_test

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/userfile"
)

const sample = "node: Gr\u00fcn \U0001f40d\r\n"

func inUTF16(order binary.AppendByteOrder, text string) []byte {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return b
}

func TestEveryMarkedEncodingGivesTheSameText(t *testing.T) {
	t.Parallel()
	for name, content := range map[string][]byte{
		"UTF-8":                 []byte(sample),
		"UTF-8 with a mark":     []byte("\ufeff" + sample),
		"UTF-16, little-endian": inUTF16(binary.LittleEndian, "\ufeff"+sample),
		"UTF-16, big-endian":    inUTF16(binary.BigEndian, "\ufeff"+sample),
	} {
		if got, err := userfile.Verbatim(content); err != nil || string(got) != sample {
			t.Errorf("%s, verbatim: %q, %v", name, got, err)
		}
		if got, err := userfile.Text(content); err != nil || string(got) != strings.ReplaceAll(sample, "\r", "") {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestEveryLineEndBecomesLF(t *testing.T) {
	t.Parallel()
	if got, err := userfile.Text([]byte("\ra\r\r\nb\n\uFFFD\r")); err != nil || string(got) != "\na\n\nb\n\uFFFD\n" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestDataMayHaveZeroBytes(t *testing.T) {
	t.Parallel()
	if got, err := userfile.Verbatim([]byte("a\x00b\x00")); err != nil || string(got) != "a\x00b\x00" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestLongTextInUTF16IsWhole(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("\u3042"+sample, 9000)
	if got, err := userfile.Verbatim(inUTF16(binary.LittleEndian, "\ufeff"+long)); err != nil || string(got) != long {
		t.Errorf("%d of %d bytes, %v", len(got), len(long), err)
	}
}

func TestDecoderGivesAShortFirstLineAtOnce(t *testing.T) {
	t.Parallel()
	line := []byte("1\n")
	if n, _, err := userfile.Decoder(line, nil).Transform(make([]byte, 8), line, false); n != len(line) {
		t.Errorf("%d bytes, %v", n, err)
	}
}

func TestWhatIsNoTextIsRefusedWithItsLine(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		content string
		line    int
	}{
		"Windows-1252":            {"a: 1\r\nb: 2\rnode: caf\xe9\n", 3},
		"after the mark of UTF-8": {"\ufeff\x80", 1},
		"half a pair":             {string(inUTF16(binary.LittleEndian, "\ufeffab")) + "\x00\xd8a\x00", 1},
		"an odd byte at the end":  {string(inUTF16(binary.BigEndian, "\ufeffa\n")) + "x", 2},
		"UTF-16 without its mark": {"a\x00b\x00", 1},
		"UTF-32, little-endian":   {"\xff\xfe\x00\x00a\x00\x00\x00", 1},
		"UTF-32, big-endian":      {"\x00\x00\xfe\xff\x00\x00\x00a", 1},
	} {
		_, err := userfile.Text([]byte(c.content))
		if e, ok := errors.AsType[*userfile.EncodingError](err); !ok || e.Line != c.line {
			t.Errorf("%s: %v; want line %d", name, err, c.line)
		}
	}
}

func FuzzTextIsUTF8OrAnError(f *testing.F) {
	f.Add([]byte(sample))
	f.Add(inUTF16(binary.LittleEndian, "\ufeff"+sample))
	f.Add([]byte("\xfe\xff\xd8"))
	f.Fuzz(func(t *testing.T, content []byte) {
		for _, read := range []func([]byte) ([]byte, error){userfile.Text, userfile.Verbatim} {
			text, err := read(content)
			var e *userfile.EncodingError
			if err == nil && !utf8.Valid(text) || err != nil && (!errors.As(err, &e) || e.Line < 1) {
				t.Fatalf("%q: %q, %v", content, text, err)
			}
		}
	})
}

package link_test

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/snakepit-go/snakepit/cluster/link"
)

func TestFilesOfCertificatesMayHaveAByteOrderMark(t *testing.T) {
	t.Parallel()
	a, _ := newAuthority(t)
	for name, save := range map[string]func(text string) []byte{
		"UTF-8": func(text string) []byte { return []byte("\ufeff" + text) },
		"CR":    func(text string) []byte { return []byte(strings.ReplaceAll(text, "\n", "\r")) },
		"UTF-16": func(text string) (b []byte) {
			for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
				b = binary.LittleEndian.AppendUint16(b, unit)
			}
			return b
		},
	} {
		files := signedNode(t, a, "node-"+name)
		for _, path := range []string{files.Certificate, files.Key, files.Authority} {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, save(string(text)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := link.LoadIdentity(files, nil); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

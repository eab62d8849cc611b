package packing

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/userfile"
)

// keySearch is how much of a file is searched for a key. It's above a key with all public authorities.
const keySearch = 1 << 20

// keyStart matches the first line of a private key in PEM and the beginning of its content, also inside
// a string. Code that only names the first line doesn't match.
var keyStart = regexp.MustCompile(`-----BEGIN [A-Z0-9 ]*PRIVATE KEY[A-Z ]*-----(\\+[rn]|[\s"'+,])*([A-Za-z0-9+/]{20}|Proc-Type:|Version:|Comment:)`)

// keyUse says what a private key is to a file.
type keyUse int

const (
	noKey     keyUse = iota
	keyFile          // the file is there to hold the key
	quotedKey        // the file is code, data or a program, which the nodes may need
)

func findKey(e entry) keyUse {
	raw := beginningOf(e)
	text, err := userfile.Text(raw)
	if err != nil { // A key in another encoding is as secret.
		text = bytes.ReplaceAll(raw, []byte{0}, nil)
	}
	at := keyStart.FindIndex(text)
	if at == nil {
		return noKey
	}
	before := text[:at[0]]
	if len(bytes.TrimSpace(before)) == 0 {
		return keyFile
	}
	// OpenSSL writes attributes, certificates or the key's numbers before a key.
	isProgram := bytes.HasPrefix(text, []byte("#!")) || (err != nil && bytes.Contains(raw, []byte{0}))
	extensions := []string{"", ".pem", ".key", ".crt", ".cer", ".cert", ".p8", ".priv", ".asc", ".txt", ".bak", ".old"}
	last := before[len(before)-1]
	if (last == '\n' || last == '\r') && !isProgram && slices.Contains(extensions, strings.ToLower(filepath.Ext(e.name))) {
		return keyFile
	}
	return quotedKey
}

// beginningOf returns the first bytes of a file. Pack reports a file that can't be read.
func beginningOf(e entry) []byte {
	if !e.mode.IsRegular() {
		return nil
	}
	file, err := os.Open(e.source)
	if err != nil {
		return nil
	}
	defer func() { _ = file.Close() }() // it was only read
	raw, _ := io.ReadAll(io.LimitReader(file, keySearch))
	return raw
}

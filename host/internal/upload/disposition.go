package upload

import (
	"mime"
	"net/url"
	"regexp"
	"strings"
)

// parameter finds NAME=VALUE, where the value is in quotes or lasts until the next semicolon.
var parameter = regexp.MustCompile(`(?:^|;)\s*([\w*-]+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|([^;]*))`)

// dispositionOf returns the parameters of a Content-Disposition. Programs write file names more freely than
// RFC 6266 allows, and package mime then drops the name or the whole header.
func dispositionOf(header string) map[string]string {
	_, strict, err := mime.ParseMediaType(header)
	if err == nil && (strict["filename"] != "" || !strings.Contains(strings.ToLower(header), "filename*")) {
		return strict
	}
	found := map[string]string{}
	for _, match := range parameter.FindAllStringSubmatch(header, -1) {
		found[strings.ToLower(match[1])] = strings.ReplaceAll(match[2], `\"`, `"`) + strings.TrimSpace(match[3])
	}
	if extended, ok := found["filename*"]; ok {
		found["filename"] = decodeExtended(extended)
	}
	return found
}

// decodeExtended reads CHARSET'LANGUAGE'TEXT (RFC 8187), and takes what it can't decode as it's written.
func decodeExtended(value string) string {
	charset, text := "", value
	if parts := strings.SplitN(value, "'", 3); len(parts) == 3 {
		charset, text = parts[0], parts[2]
	}
	plain, err := url.PathUnescape(text)
	if err != nil {
		return text
	}
	if !strings.EqualFold(charset, "iso-8859-1") {
		return plain
	}
	letters := make([]rune, len(plain))
	for i := range len(plain) {
		letters[i] = rune(plain[i])
	}
	return string(letters)
}

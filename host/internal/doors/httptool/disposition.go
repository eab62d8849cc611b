package httptool

import (
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
)

// maxLooseHeader bounds the headers that are read by the slower, loose rules.
const maxLooseHeader = 4 << 10

var (
	// dispositionType is the word before the parameters, which a raw body may leave out.
	dispositionType = regexp.MustCompile(`^\s*[\w-]+\s*(?:;|$)`)
	// nextParameter is NAME=VALUE, where the value is in quotes, or has none and lasts until the next semicolon.
	nextParameter = regexp.MustCompile(`^\s*([\w*-]+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|([^;"]*))\s*(?:;|$)`)
	// extendedValue is CHARSET'LANGUAGE'TEXT (RFC 8187).
	extendedValue = regexp.MustCompile(`(?i)^(utf-8|iso-8859-1)'[\w-]*'(.*)$`)
)

// dispositionOf returns the parameters of a Content-Disposition. Programs write file names more freely than
// RFC 6266 allows, and package mime then drops the name or the whole header.
func dispositionOf(header string) (map[string]string, error) {
	_, strict, err := mime.ParseMediaType(header)
	if err == nil && (strict["filename"] != "" || !strings.Contains(strings.ToLower(header), "filename*")) {
		return strict, nil
	}
	found := map[string]string{}
	rest := dispositionType.ReplaceAllString(header, "")
	for strings.TrimSpace(rest) != "" {
		if len(header) > maxLooseHeader || !nextParameter.MatchString(rest) {
			return nil, errDisposition()
		}
		match := nextParameter.FindStringSubmatch(rest)
		name := strings.ToLower(match[1])
		if _, isRepeated := found[name]; isRepeated {
			return nil, errDisposition()
		}
		found[name] = strings.ReplaceAll(match[2], `\"`, `"`) + strings.TrimSpace(match[3])
		rest = rest[len(match[0]):]
	}
	if found["filename*"] != "" {
		found["filename"] = decodeExtended(found["filename*"])
	}
	return found, nil
}

func errDisposition() error {
	e := web.Refusal(http.StatusBadRequest, "a Content-Disposition is malformed, or has a parameter twice")
	e.Hint = `write filename="NAME", with \" for a quote in the name`
	return e
}

// decodeExtended takes what it can't decode as it's written.
func decodeExtended(value string) string {
	match := extendedValue.FindStringSubmatch(value)
	if match == nil {
		return value
	}
	plain, err := url.PathUnescape(match[2])
	if err != nil {
		return match[2]
	}
	if strings.EqualFold(match[1], "utf-8") {
		return plain
	}
	letters := make([]rune, len(plain))
	for i := range len(plain) {
		letters[i] = rune(plain[i])
	}
	return string(letters)
}

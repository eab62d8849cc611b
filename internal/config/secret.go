package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/safetext"
)

// masked stands in the place of a secret where a configuration is shown.
const masked = safetext.Mask

// hide masks the value of a secret knob, and the credentials in the URLs of any knob.
func hide(k Knob, v any) any {
	if k.Secret && v != "" {
		return masked
	}
	switch v := v.(type) {
	case string:
		return safetext.HideCredentials(v)
	case []string:
		shown := slices.Clone(v)
		for i, text := range v {
			shown[i] = safetext.HideCredentials(text)
		}
		return shown
	case map[string]string:
		return hideNamed(k, v)
	}
	return v
}

// hideNamed also masks each value whose name suggests a secret, and each JSON argument with such a name inside.
func hideNamed(k Knob, named map[string]string) map[string]string {
	shown := maps.Clone(named)
	for name, value := range named {
		if isSecret(name) || (k.Kind == ValueMap && hasSecret(value)) {
			shown[name] = masked
			continue
		}
		shown[name] = hidePassword(safetext.HideCredentials(value))
	}
	return shown
}

// Secrets are the values that a log must not show: the join token, the URL of the jobs' database, the credentials in packages, and the
// variables and arguments of pools whose names suggest a secret. environ has further variables, as os.Environ.
func (c *Config) Secrets(environ []string) []string {
	inherited := map[string]string{}
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		inherited[name] = value
	}
	all := append([]string{c.JoinToken, c.JobDatabase}, safetext.CredentialsIn(c.JobDatabase)...)
	sources := []map[string]string{inherited}
	for _, p := range c.Pools {
		sources = append(sources, p.Settings.Env, p.Settings.AdapterArgs)
		all = append(all, safetext.CredentialsIn(strings.Join(p.Settings.Packages, " "))...)
	}
	for _, named := range sources {
		for name, value := range named {
			if isSecret(name) {
				all = append(all, value)
			}
			if isOTLPHeaders(name) {
				all = append(all, headerValues(value)...)
			}
		}
	}
	return all
}

// isSecret reports whether a variable's name suggests that it holds a secret.
func isSecret(name string) bool {
	for part := range strings.SplitSeq(strings.ToUpper(name), "_") {
		for _, word := range []string{"KEY", "TOKEN", "SECRET", "PASSWORD", "PASSWD", "PASS", "CREDENTIAL", "CREDENTIALS", "AUTH"} {
			if strings.HasSuffix(part, word) {
				return true
			}
		}
	}
	return isOTLPHeaders(name)
}

// isOTLPHeaders reports whether a variable has the headers for a collector, and so the collector's key.
func isOTLPHeaders(name string) bool {
	return strings.HasPrefix(name, "OTEL_EXPORTER_OTLP_") && strings.HasSuffix(name, "_HEADERS")
}

// headerValues returns the values in "a=1,b=Bearer%202": as written, decoded, and without a scheme.
func headerValues(headers string) (all []string) {
	for pair := range strings.SplitSeq(headers, ",") {
		_, value, _ := strings.Cut(pair, "=")
		value = strings.TrimSpace(value)
		all = append(all, value)
		if decoded, err := url.PathUnescape(value); err == nil {
			all = append(all, decoded, decoded[strings.LastIndexByte(decoded, ' ')+1:])
		}
	}
	return all
}

// hidePassword masks the password in a URL, such as the value of DATABASE_URL.
func hidePassword(value string) string {
	scheme, rest, found := strings.Cut(value, "://")
	user, password, has := strings.Cut(rest, ":")
	end := strings.LastIndexByte(password, '@') // a password may have any sign
	if !found || !has || end <= 0 {
		return value
	}
	return scheme + "://" + user + passwordMask + password[end+1:]
}

// passwordMask stands for a URL's password, with the signs around it.
const passwordMask = ":" + masked + "@"

// hasSecret reports whether a value is JSON in which a name suggests a secret.
func hasSecret(value string) bool {
	if !strings.ContainsRune(value, '{') {
		return false
	}
	var v any
	if err := json.Unmarshal([]byte(value), &v); err != nil {
		return false
	}
	return hasSecretName(v)
}

func hasSecretName(v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, hasSecretName)
	case map[string]any:
		for name, inner := range v {
			if isSecret(name) || hasSecretName(inner) {
				return true
			}
		}
	}
	return false
}

// isMask reports whether a secret is a row of asterisks, which a user copied from where
// the secret is hidden.
func isMask(secret string) bool {
	secret = strings.TrimSpace(secret)
	return len(secret) >= 3 && strings.Trim(secret, "*") == ""
}

// checkMask refuses the mask of a secret as the secret.
func checkMask(secret string) error {
	if !isMask(secret) {
		return nil
	}
	return errors.New("the asterisks only hide the secret, as `snakepit config show` prints it; write the secret itself, or ${NAME} in a file to take it from a variable, or delete the entry")
}

// checkMaskedURLs refuses a mask as a credential in a URL of a text, or of a list of texts.
func checkMaskedURLs(v any) error {
	texts, _ := v.([]string)
	if text, ok := v.(string); ok {
		texts = []string{text}
	}
	if slices.Contains(safetext.CredentialsIn(strings.Join(texts, " ")), masked) {
		return checkMask(masked)
	}
	return nil
}

// checkMasks refuses a mask as the value of a variable or argument whose name suggests a secret, and as a
// credential in a URL.
func checkMasks(env map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		secret := env[name]
		if _, rest, ok := strings.Cut(secret, passwordMask); ok && rest != "" || checkMaskedURLs(secret) != nil {
			secret = masked
		} else if !isSecret(name) {
			continue
		}
		if err := checkMask(secret); err != nil {
			return fmt.Errorf("%s: %w", clip(name), err)
		}
	}
	return nil
}

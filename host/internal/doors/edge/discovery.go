package edge

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/snakepit-go/snakepit/internal/arrival"
)

const (
	maxDocument  = 1 << 20
	maxRedirects = 3
)

// fetchKeys returns the entries of an issuer's JWKS.
func fetchKeys(ctx context.Context, cfg JWTConfig) (_ []json.RawMessage, err error) {
	source := cmp.Or(cfg.KeysFile, cfg.KeysURL)
	if source == "" {
		source, err = discover(ctx, cfg.Issuer)
		if err != nil {
			return nil, err
		}
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if cfg.KeysFile != "" {
		err = readFile(source, &set)
	} else {
		err = fetch(ctx, source, &set)
	}
	if err != nil {
		return nil, err
	}
	if set.Keys == nil {
		return nil, fmt.Errorf("%.200q has no list of keys", source)
	}
	return set.Keys, nil
}

func readFile(path string, into any) error {
	if st, err := os.Stat(path); err == nil && !st.Mode().IsRegular() { // Opening a pipe would block.
		return fmt.Errorf("%.200q isn't a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // It was only read.
	return decode(path, file, into)
}

// discover returns the address of the JWKS, by OpenID Connect Discovery or else by RFC 8414.
func discover(ctx context.Context, issuer string) (string, error) {
	var found struct {
		Issuer string `json:"issuer"`
		Keys   string `json:"jwks_uri"`
	}
	u, err := url.Parse(strings.TrimSuffix(issuer, "/"))
	if err != nil {
		return "", err
	}
	if err := fetch(ctx, u.String()+"/.well-known/openid-configuration", &found); err != nil {
		u.Path = "/.well-known/oauth-authorization-server" + u.Path
		if fetch(ctx, u.String(), &found) != nil {
			return "", err
		}
	}
	if found.Issuer != issuer {
		return "", fmt.Errorf("the issuer calls itself %.200q, and jwt_issuer must be exactly that", found.Issuer)
	}
	return found.Keys, nil
}

func fetch(ctx context.Context, address string, into any) error {
	if err := arrival.CheckSecure(address); err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	r.Close = true
	r.Header.Set("Accept", "application/json, application/jwk-set+json")
	answer, err := (&http.Client{CheckRedirect: checkRedirect}).Do(r)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }() // It was only read.
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%.200q answers with the status %d", address, answer.StatusCode)
	}
	return decode(address, answer.Body, into)
}

func decode(source string, document io.Reader, into any) error {
	if err := json.NewDecoder(io.LimitReader(document, maxDocument)).Decode(into); err != nil {
		return fmt.Errorf("read %.200q as JSON of at most 1 MiB: %w", source, err)
	}
	return nil
}

func checkRedirect(r *http.Request, before []*http.Request) error {
	if len(before) > maxRedirects {
		return errors.New("too many redirects")
	}
	return arrival.CheckSecure(r.URL.String())
}

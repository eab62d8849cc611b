package arrival_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/arrival"
)

func TestOnlyTrustedProxiesAreBelieved(t *testing.T) {
	t.Parallel()
	trusted, err := arrival.ParseNetworks([]string{"10.0.0.0/8", "::1"})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ peer, headers, want string }{
		{"192.0.2.1:5", "X-Forwarded-For: 192.0.2.9|X-Forwarded-Host: a.example", "192.0.2.1 "},
		{"10.0.0.1:5", "X-Forwarded-For: 192.0.2.8, 192.0.2.9, 10.0.0.2", "192.0.2.9 "},
		{"[::ffff:10.0.0.1]:5", "X-Forwarded-For: 192.0.2.8|X-Forwarded-For: 192.0.2.9:77", "192.0.2.9 "},
		{"10.0.0.1:5", "X-Forwarded-For: 192.0.2.8, unknown", "10.0.0.1 "},
		{"10.0.0.1:5", "X-Forwarded-For: fe80::1%<b>", "fe80::1 "},
		{"10.0.0.1:5", "X-Forwarded-For: 192.0.2.9|Forwarded: for=192.0.2.8;host=a.example", "192.0.2.9 "},
		{"[::1]:5", `Forwarded: for="x, For="[2001:db8::1]:7";proto=https;host=A.example:443`, "2001:db8::1 https://a.example"},
		{"[::1]:5", "X-Forwarded-Host: a.example:81|X-Forwarded-Prefix: /api/", "::1 http://a.example:81/api"},
		{"[::1]:5", `X-Forwarded-Host: a"b|X-Forwarded-Prefix: //a.example`, "::1 "},
		{"[::1]:5", `X-Forwarded-Prefix: /\a.example`, "::1 "},
	} {
		r := &http.Request{RemoteAddr: tt.peer, Header: http.Header{}}
		for line := range strings.SplitSeq(tt.headers, "|") {
			name, value, _ := strings.Cut(line, ": ")
			r.Header.Add(name, value)
		}
		r = r.WithContext(arrival.With(t.Context(), arrival.Proxies{Trusted: trusted}.Examine(r)))
		if got := arrival.Address(r.Context()) + " " + arrival.Base(r); got != tt.want {
			t.Errorf("%s from %s: %q, want %q", tt.headers, tt.peer, got, tt.want)
		}
	}
}

func TestAWrongPublicAddressIsRefused(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"example.com", "example.com:80/a", "ftp://a", "//a", "https://u@a", "https://a/?b", "/a/../b", "/a b"} {
		if _, _, err := arrival.ParsePublic(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

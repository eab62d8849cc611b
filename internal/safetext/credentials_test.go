package safetext_test

import (
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/safetext"
)

func TestCredentialsOfURLsAreHidden(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"x @ https://me:pw@h.test/x.whl":                      "x @ https://me:*@h.test/x.whl",
		"x@git+https://me:pw@h.test/x.git@v1#egg=x":           "x@git+https://me:*@h.test/x.git@v1#egg=x",
		"git+https://ghp_abc@h.test/x.git@v1":                 "git+https://*@h.test/x.git@v1",
		"git+https://ghp_abc@h.test:8443/x.git@v1":            "git+https://*@h.test:8443/x.git@v1",
		"HTTPS://abc:@h.test":                                 "HTTPS://*:@h.test",
		"https://ghp_0123456789abcdef:x-oauth-basic@h.test/x": "https://*:*@h.test/x",
		"https://me@corp.test:p@ss@h.test:8443/x":             "https://me@corp.test:*@h.test:8443/x",
		"https://me:a/b?c#d@h.test/x":                         "https://me:*@h.test/x",
		"redis://:pw@db,amqp://you:pw@mq":                     "redis://:*@db,amqp://you:*@mq",
		"open /etc/app/https:/me:pw@h.test/r.txt: no file":    "open /etc/app/https:/me:*@h.test/r.txt: no file",
		"https://h.test/x.whl?v=1&private_token=abc#sha256=f": "https://h.test/x.whl?v=1&private_token=*#sha256=f",
		"https://me:pw@h.test/x?X-Amz-Signature=abc and more": "https://me:*@h.test/x?X-Amz-Signature=* and more",
	} {
		if got := safetext.ReplaceCredentials(text, "*"); got != want {
			t.Errorf("%s becomes %s, want %s", text, got, want)
		}
	}
}

func TestURLsWithoutCredentialsStay(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"git+ssh://git@h.test/x.git@v1", "git+https://h.test/x.git@v1", "git+https://h.test:8443/x.git@v1", "http://[::1]:80/@scope",
		"postgres://me@db/x", "file:///a:b@c", "http://h.test:80 me@h.test", "numpy>=2",
	} {
		if got := safetext.HideCredentials(text); got != text {
			t.Errorf("%s becomes %s", text, got)
		}
	}
}

func TestCredentialsAreListed(t *testing.T) {
	t.Parallel()
	got := safetext.CredentialsIn("https://one@h.test/?token=two ftp://me:three@h.test")
	if !slices.Equal(got, []string{"one", "two", "three"}) {
		t.Errorf("got %q", got)
	}
}

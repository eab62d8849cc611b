package logging_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/logging"
)

func TestSecretsAreHiddenAndOtherTextIsNot(t *testing.T) {
	t.Parallel()
	p := logging.NewPolicy()
	p.Set(nil, []string{"true", "opensesame", "opensesame-2"})
	for text, want := range map[string]string{
		"true with opensesame-2":         "true with <redacted>",
		"postgres://app:p@ss@db:5432/x":  "postgres://app:<redacted>@db:5432/x",
		"https://ghp_abc@h.test/x.git":   "https://<redacted>@h.test/x.git",
		"GET /?API_KEY=abc&n=1":          "GET /?API_KEY=<redacted>&n=1",
		"{'password': 'a b', 'n': 1}":    "{'password': <redacted>, 'n': 1}",
		"Authorization: Bearer abc sent": "Authorization: <redacted> sent",
		"join token: it has expired":     "join token: it has expired",
		"tokens=17 at http://db:80/a@b":  "tokens=17 at http://db:80/a@b",
	} {
		if got := p.Redact(text); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestCategoriesFilterAllButErrors(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	p := logging.NewPolicy()
	log := p.Filter(hclog.New(&hclog.LoggerOptions{Output: &out, DisableTime: true}))
	p.Set([]string{"Pool", "cluster"}, []string{"opensesame"})
	log.Info("no")
	log.Named("cluster").Named("raft").Warn("no")
	log.Named("lease").Debug("no")
	log.Named("lease").Info("a", "access_token", 1)
	log.With("pool", "ml").Info("b")
	log.Named("worker").Error("c", "error", errors.New("opensesame"))
	if want := "[INFO]  lease: a: access_token=<redacted>\n[INFO]  b: pool=ml\n[ERROR] worker: c: error=<redacted>\n"; out.String() != want {
		t.Error(out.String())
	}
}

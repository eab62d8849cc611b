//go:build unix

package assembly_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/assembly"
)

func TestAFailedStartShowsNoCredentialsOfAKnob(t *testing.T) {
	const url = "https://me:s3cret@127.0.0.1:1/x"
	for _, knob := range []string{"adapter=" + url + ".py", "adapter=exec:false " + url, "python=" + url, "directory=" + url} {
		cfg := config(t)
		if adapter, ok := strings.CutPrefix(knob, "adapter="); ok {
			cfg.Adapter = adapter
		} else {
			cfg.Set = append(cfg.Set, knob)
		}
		h, err := assembly.Start(t.Context(), cfg)
		if err == nil {
			t.Fatalf("%s starts: %v", knob, h.Close())
		}
		if text := fmt.Sprintf("%+v", err); strings.Contains(text, "s3cret") {
			t.Errorf("%s: %s", knob, text)
		}
	}
}

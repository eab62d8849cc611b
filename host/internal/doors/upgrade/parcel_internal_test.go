package upgrade

import (
	"bufio"
	"bytes"
	"io"
	"testing"
)

func TestJobsTravelAsTheyAreBetweenTheStateAndTheResults(t *testing.T) {
	var sent bytes.Buffer
	_ = Parcel{State: []byte("{}"), Jobs: []byte("a\nb")}.write(&sent)
	sent.WriteString("results")
	from := bufio.NewReader(&sent)
	got := readParcel(from)
	rest, _ := io.ReadAll(from)
	if string(got.State) != "{}\n" || string(got.Jobs) != "a\nb" || string(rest) != "results" {
		t.Errorf("%q, %q and then %q", got.State, got.Jobs, rest)
	}
}

//go:build linux

package lane

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// compactResult is a worker's compact frame of 64-bit words.
func compactResult(words ...uint64) []byte {
	frame, _ := binary.Append(binary.BigEndian.AppendUint32(nil, compactMark+uint32(8*len(words))), binary.BigEndian, words)
	return frame
}

// readAsHost gives a worker's bytes to a host with arenas and the open calls 1 and 3, and
// returns why the lane ends.
func readAsHost(t *testing.T, data []byte) error {
	t.Helper()
	limits := Limits{MaxFrame: 4096, MaxPayload: 8192, CallWindow: 8192, LaneWindow: 16384, MaxCalls: 8}
	l := newLane(nil, Config{Serve: echo, Limits: limits, ArenaSize: 64 << 10}, true, limits)
	loans, files, err := newLoans(l.cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer loans.close()
	l.loans = loans
	for i, file := range files {
		_ = file.Close()
		defer openCall(t, l, Request{Tool: "x", Stream: true, Payload: []byte("lent"), InPlace: i == 0}).Cancel(nil)
		l.step()
	}
	l.carrier = Local(&stored{in: bytes.NewReader(data)}, 4096)
	if c, ok := l.carrier.(compacter); ok {
		c.useCompact()
	}
	err = l.read(t.Context())
	if n := held(l); n > 1<<17 || len(l.writer.returns) > 2 {
		t.Errorf("the lane holds %d bytes and %d returns", n, len(l.writer.returns))
	}
	l.fail(errNobody)
	l.serving.Wait()
	if !loans.arguments.Trim() {
		t.Error("arguments are still lent")
	}
	return err
}

func wrongLoans() map[string][]byte {
	return map[string][]byte{
		"beyond the end":        compactResult(loanMark+1, 64<<10-1, 2),
		"around the end":        compactResult(loanMark+1, 1<<64-1, 2),
		"empty":                 compactResult(loanMark+1, 0, 0),
		"above max_payload":     compactResult(loanMark+1, 0, 8193),
		"of no call":            compactResult(loanMark+5, 0, 1),
		"twice":                 bytes.Repeat(compactResult(loanMark+1, 0, 1), 2),
		"without a length":      compactResult(loanMark+1, 0),
		"that is a chunk too":   compactResult(loanMark+chunkMark+1, 0, 1),
		"an empty chunk":        compactResult(chunkMark + 1),
		"a number, and no more": compactResult(1),
	}
}

func TestWrongLoanEndsTheLane(t *testing.T) {
	for name, data := range wrongLoans() {
		if err := readAsHost(t, data); errdefs.ReasonOf(err) != errdefs.Protocol {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// FuzzCompactAndLoans is FuzzFrames for a host with compact frames and arenas.
func FuzzCompactAndLoans(f *testing.F) {
	seeds(f)
	f.Add(append(compactResult(1, 42), compactResult(loanMark+3, 4096, 8192)...))
	f.Add(slices.Concat(compactResult(chunkMark+1, 42), compactResult(chunkMark+5, 42), compactResult(1, 42)))
	for _, data := range wrongLoans() {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) { _ = readAsHost(t, data) })
}

func TestCompactFrameHasConsecutiveCallsAndNeverChanges(t *testing.T) {
	var frames []*snakepitv1.Frame
	for _, id := range []uint64{1, 3, 7} {
		frames = append(frames, &snakepitv1.Frame{CallId: id, Kind: &snakepitv1.Frame_Call{Call: &snakepitv1.Call{Tool: "t", Payload: []byte{0x80}, TimeoutUs: 5, Tables: true}}})
	}
	const call = "96" + "db0000000174" + "c60000000180" + "cf0000000000000005" + "db00000000" + "c3c2"
	const want = "80000052" + "93" + "cf0000000000000001" + "cf0000000000000082" + "dd00000002" + call + call
	if got, rest := appendCalls(nil, frames); hex.EncodeToString(got) != want || len(rest) != 1 {
		t.Errorf("%x and %d frames more, want %s and 1", got, len(rest), want)
	}
}

// python/tests/test_spool.py has the same frame.
func TestCompactChunkNeverChanges(t *testing.T) {
	golden, _ := hex.DecodeString("80000009" + "4000000000000001" + "07")
	carrier := Local(&stored{in: bytes.NewReader(golden)}, 0)
	if c, ok := carrier.(compacter); ok {
		c.useCompact()
	}
	f, err := carrier.Read()
	if err != nil || f.GetCallId() != 1 || f.GetMore() || !bytes.Equal(f.GetData().GetPayload(), []byte{7}) {
		t.Errorf("%v, %v", f, err)
	}
}

// A released worker refuses a compact call with a field that it doesn't know.
func TestDeclaredGoesOnlyToAWorkerThatCanReadIt(t *testing.T) {
	for _, c := range []struct {
		features []string
		want     bool
	}{
		{nil, true},
		{[]string{featureCompact}, false},
		{[]string{featureCompact, featureDeclared}, true},
	} {
		theirs := Limits{}.own().hello()
		theirs.Features = c.features
		l, err := agree(nil, Config{}, true, theirs)
		if err != nil {
			t.Fatal(err)
		}
		call := openCall(t, l, Request{Tool: "t", Declared: true})
		if got := call.record.req.Declared; got != c.want {
			t.Errorf("with the features %q, declared is %v, want %v", c.features, got, c.want)
		}
		l.fail(errNobody)
	}
}

func TestStateGoesOnlyToAWorkerThatCanReadIt(t *testing.T) {
	for feature, want := range map[string]string{featureIdentity: "", featureState: "\x80"} {
		theirs := Limits{}.own().hello()
		theirs.Features = []string{featureCompact, feature}
		l, err := agree(nil, Config{}, true, theirs)
		if err != nil {
			t.Fatal(err)
		}
		if got := openCall(t, l, Request{Tool: "t", State: []byte{0x80}}).record.req.State; string(got) != want {
			t.Errorf("with the feature %s the state is %q, want %q", feature, got, want)
		}
		l.fail(errNobody)
	}
}

func TestStateFollowsTheIdentityInACompactCall(t *testing.T) {
	const (
		upToRevocable = "dc0011" + "db0000000174" + "c600000000" + "cf0000000000000000" + "db00000000" + "c2c2"
		upToLoan      = "db0000000173" + "cf0000000000000003" + "c2" + "df00000000" + "c0"
		upToIdentity  = "00c2" + "cf0000000000000000" + "cf0000000000000000" + "db00000000"
		want          = upToRevocable + upToLoan + upToIdentity + "c60000000180"
	)
	got := appendCall(nil, &snakepitv1.Call{Tool: "t", Session: "s", Epoch: 3, State: []byte{0x80}})
	if hex.EncodeToString(got) != want {
		t.Errorf("%x, want %s", got, want)
	}
}

func TestFormGoesOnlyToAWorkerThatCanReadIt(t *testing.T) {
	for feature, want := range map[string]snakepitv1.Form{featureState: 0, featureForm: snakepitv1.Form_FORM_JSON} {
		theirs := Limits{}.own().hello()
		theirs.Features = []string{featureCompact, feature}
		l, err := agree(nil, Config{}, true, theirs)
		if err != nil {
			t.Fatal(err)
		}
		if got := openCall(t, l, Request{Tool: "t", Form: snakepitv1.Form_FORM_JSON}).record.req.Form; got != want {
			t.Errorf("with the feature %s the form is %v, want %v", feature, got, want)
		}
		l.fail(errNobody)
	}
}

// python/tests/test_forms.py has the same call.
func TestFormFollowsTheStateInACompactCall(t *testing.T) {
	const (
		upToRevocable = "dc0012" + "db0000000174" + "c600000000" + "cf0000000000000000" + "db00000000" + "c2c2"
		upToLoan      = "db00000000" + "cf0000000000000000" + "c2" + "df00000000" + "c0"
		upToIdentity  = "00c2" + "cf0000000000000000" + "cf0000000000000000" + "db00000000"
		want          = upToRevocable + upToLoan + upToIdentity + "c600000000" + "01"
	)
	got := appendCall(nil, &snakepitv1.Call{Tool: "t", Form: snakepitv1.Form_FORM_JSON})
	if hex.EncodeToString(got) != want {
		t.Errorf("%x, want %s", got, want)
	}
}

//go:build integration && linux

package promises_test

import (
	"context"
	"net/http"
	"strconv"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const pythonHolder = `
import sys
import snakepit

print(snakepit.Client().call("hold", gate=sys.argv[1]))
`

func TestCallsOfGoAndPythonSurviveACrashOfTheHost(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	// Without a checkpoint, only the same worker has the session's memory.
	knobs := []string{"slots=4", "orphan_grace=1m"}
	h := m.serve(t, knobs...)
	worker := note(t, h, "ann", "a").PID
	ofCall, ofStream, ofPython := newGate(t), newGate(t), newGate(t)
	byPython := begin(t, h.command(t.Context(), h.python, "-c", pythonHolder, string(ofPython)).CombinedOutput)
	ofPython.awaitRun(t)
	result, wantChunk := ofCall.hold(t, h), ofStream.steps(t, h)
	wantChunk(1)

	h.kill(t)
	next := m.serve(t, knobs...)
	ofCall.open(t)
	ofStream.open(t)
	ofPython.open(t)

	pid, err := result()
	must(t, err)
	want(t, "the worker of the running call", pid, worker)
	wantChunk(2)
	wantChunk(3)
	printed, err := byPython()
	want(t, "Python's result", string(printed), strconv.Itoa(worker)+"\n")
	must(t, err)
	want(t, "the runs of the two calls and the stream", ofCall.runs()+ofStream.runs()+ofPython.runs(), 3)
	after := note(t, next, "ann", "b")
	after.want(t, "a", "b")
	want(t, "the session's worker", after.PID, worker)
}

func TestUploadsAndPlainHTTPCallsFailInACrashOfTheHost(t *testing.T) {
	t.Parallel()
	m, knobs := newMachine(t), []string{"slots=4", "orphan_grace=1m", "http_listen=0"}
	h := m.serve(t, knobs...)
	token := h.snakepit(t, "token", "create", "ann")
	ofUpload, ofHTTP := newGate(t), newGate(t)
	wantCutOff := ofUpload.upload(t, h)
	byHTTP := begin(t, func() (response, error) { return h.post(t, token, "hold", ofHTTP.args()) })
	ofHTTP.awaitRun(t)

	h.kill(t)
	m.serve(t, knobs...)
	ofHTTP.open(t)

	wantCutOff()
	if answer, err := byHTTP(); err == nil {
		t.Errorf("the call over HTTP gives %v, want a broken connection", answer)
	}
	want(t, "the runs of both", ofUpload.runs()+ofHTTP.runs(), 2)
}

// upload starts an upload, which stays open until the returned function ends it and checks that it has failed.
func (g gate) upload(t *testing.T, sp snakepit.Caller) (wantCutOff func()) {
	t.Helper()
	open, end := context.WithCancel(t.Context())
	chunks := func(yield func(int, error) bool) {
		yield(1, nil)
		<-open.Done()
	}
	result := begin(t, func() (int, error) { return try[int](t, sp, "upload", g.args(), snakepit.Input(chunks)) })
	g.awaitRun(t)
	return func() {
		t.Helper()
		end()
		if sum, err := result(); err == nil || !errdefs.MayHaveRun(err) {
			t.Errorf("the upload gives %d, %v; want an error that says that it may have run", sum, err)
		}
	}
}

func TestCallWithAnIDRunsOnceThroughACrashOfTheHost(t *testing.T) {
	t.Parallel()
	m, g, id := newMachine(t), newGate(t), snakepit.CallID("order-17")
	g.open(t)
	h := m.serve(t, "orphan_grace=1m")
	first := call[int](t, h, "hold", g.args(), id)
	want(t, "the repeat", call[int](t, h, "hold", g.args(), id), first)

	h.kill(t)
	h = m.serve(t)
	want(t, "the repeat after the crash", call[int](t, h, "hold", g.args(), id), first)
	want(t, "the runs", g.runs(), 1)
}

func TestUpgradeReplacesTheHostWhileCallsOfGoTheShellAndHTTPGoOn(t *testing.T) {
	t.Parallel()
	h := newMachine(t).serve(t, "slots=4", "http_listen=0")
	token := h.snakepit(t, "token", "create", "ann")
	worker := note(t, h, "ann", "a").PID
	ofGo, ofShell, ofHTTP := newGate(t), newGate(t), newGate(t)
	byGo := ofGo.hold(t, h)
	byShell := begin(t, h.command(t.Context(), h.program, "call", "hold", "gate="+string(ofShell)).Output)
	byHTTP := begin(t, func() (response, error) { return h.post(t, token, "hold", ofHTTP.args()) })
	ofShell.awaitRun(t)
	ofHTTP.awaitRun(t)

	h.upgrade(t)
	for _, g := range []gate{ofGo, ofShell, ofHTTP} {
		g.open(t)
	}

	pid, err := byGo()
	must(t, err)
	want(t, "Go's result", pid, worker)
	printed, err := byShell()
	must(t, err)
	want(t, "the shell's result", decode[int](t, string(printed)), worker)
	answer, err := byHTTP()
	must(t, err)
	want(t, "the result over HTTP", answer, response{http.StatusOK, strconv.Itoa(worker)})
	want(t, "the runs of the three calls", ofGo.runs()+ofShell.runs()+ofHTTP.runs(), 3)
	note(t, h, "ann", "b").want(t, "a", "b")
}

func TestUpgradeCutsOffAnUploadThatOutlastsItsWait(t *testing.T) {
	t.Parallel()
	h := newMachine(t).serve(t, "upgrade_wait=300ms")
	wantCutOff := newGate(t).upload(t, h)

	h.upgrade(t)
	wantCutOff()
	want(t, "the next call", call[int](t, dial(t, h.ready.Socket), "add", args{"a": 1, "b": 2}), 3)
}

func TestReloadBringsNewCodeAndLosesNoCallAndNoMemory(t *testing.T) {
	t.Parallel()
	h, g := newMachine(t).serve(t), newGate(t)
	note(t, h, "ann", "a")
	result := g.hold(t, h)

	h.write(t, "tools.py", tools(t, "second"))
	reload := begin(t, h.command(t.Context(), h.program, "reload").CombinedOutput)
	want(t, "the code beside the old worker's call", call[string](t, h, "version", nil), "second")
	g.open(t)
	_, err := result()
	must(t, err)
	if printed, err := reload(); err != nil {
		t.Fatalf("reload: %v\n%s", err, printed)
	}

	after := note(t, h, "ann", "b")
	after.want(t, "a", "b")
	want(t, "the session's code", after.Version, "second")
}

//go:build integration && linux

package integration_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// publish removes the readable folder, and makes it anew with one file. It returns code that lists the folder as a scan would.
func publish(t *testing.T, p *place, name string) (scan string) {
	t.Helper()
	folder := filepath.Join(p.dir, "public")
	if err := errors.Join(os.RemoveAll(folder), os.Mkdir(folder, 0o755), os.WriteFile(filepath.Join(folder, name), nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("import glob; result = glob.glob('*', root_dir=%q)", folder)
}

func TestSharedWorkersGiveNoScanOfAReplacedFolder(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, _, knob string) {
		t.Helper()
		scan := publish(t, p, "v1")
		b := p.serveHostile(t, knob, "start=fork", "sandbox.read=public", "orphan_grace=5m")
		ann := snakepit.Session("ann")
		scanAndKeep := scan + "; result = ctx.session.memory.setdefault('seen', result) + result"
		b.want(t, scanAndKeep, "[v1 v1]", ann)
		publish(t, p, "v2")
		b.want(t, scan, "[v2]")
		publish(t, p, "v3")
		b.want(t, scanAndKeep, "[v1 v3]", ann)

		b.stop(t, syscall.SIGKILL)
		publish(t, p, "v4")
		b.start(t)
		b.want(t, scan, "[v4]")
		b.want(t, scanAndKeep, "[v1 v4]", ann)

		if err := os.RemoveAll(filepath.Join(p.dir, "public")); err != nil {
			t.Fatal(err)
		}
		upgraded := p.run(t, "upgrade", "--data-dir", filepath.Join(p.dir, "data"), "-o", "json")
		defer p.stopHost(t, decode[map[string]int](t, upgraded.stdout)["pid"])
		b.client = dial(t, b.server)
		publish(t, p, "v5")
		b.want(t, scan, "[v5]")
	})
}

func TestSessionsOwnWorkerGivesNoScanOfAReplacedFolder(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, _, knob string) {
		t.Helper()
		scan := publish(t, p, "v1")
		b := p.serveHostile(t, knob, "worker_per_session=true", "sandbox.read=public", "orphan_grace=5m")
		ann := snakepit.Session("ann")
		b.eval(t, "(ctx.session.folder / 'upload').touch()", ann)
		wantToldThenServed := func(name string) {
			t.Helper()
			if got, err := b.try(t, scan, ann); errdefs.ReasonOf(err) != errdefs.Conflict || errdefs.MayHaveRun(err) {
				t.Errorf("the first call after %s gives %s, %v", name, got, err)
			}
			b.want(t, scan+" + os.listdir(ctx.session.folder)", "["+name+" upload]", ann)
		}
		publish(t, p, "v2")
		wantToldThenServed("v2")

		b.stop(t, syscall.SIGKILL)
		publish(t, p, "v3")
		b.start(t)
		wantToldThenServed("v3")
	})
}

func TestCallThatOutlivesItsHostGivesNoScanOfAReplacedFolder(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, _, knob string) {
		t.Helper()
		scan := publish(t, p, "v1")
		b := p.serveHostile(t, knob, "start=fork", "pool_size=2", "sandbox.read=public", "orphan_grace=5m")
		untilGone := fmt.Sprintf("while os.path.exists(%q): time.sleep(0.01)", filepath.Join(p.dir, "public", "v1"))
		calls := map[string]string{"ends-without-a-host": untilGone, "goes-on": untilGone + "\ntime.sleep(5)"}
		ctx, leave := context.WithCancel(t.Context())
		var callers sync.WaitGroup
		for id, wait := range calls {
			began := make(chan struct{})
			onProgress := snakepit.OnProgress(func(snakepit.Progress) { close(began) })
			args := map[string]any{"code": "ctx.progress(0.5)\n" + wait + "\n" + scan}
			callers.Go(func() { _ = b.client.Call(ctx, "evaluate", args, nil, snakepit.CallID(id), onProgress) })
			<-began
		}
		b.stop(t, syscall.SIGKILL)
		leave()
		callers.Wait()
		publish(t, p, "v2")
		b.start(t)
		for id := range calls {
			var got any
			if err := snakepit.Result(t.Context(), b.client, id, &got); errdefs.ReasonOf(err) != errdefs.Conflict || !errdefs.MayHaveRun(err) {
				t.Errorf("%s gives %v, %v", id, got, err)
			}
		}
	})
}

func TestStreamThatEndsWithoutAHostGivesNoChunkOfAReplacedFolder(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlainUser(t).newPlace(t)
	scan := publish(t, p, "v1")
	b := p.serveHostile(t, "sandbox.read=public", "orphan_grace=5m")
	untilGone := fmt.Sprintf("while os.path.exists(%q): time.sleep(0.01)\n", filepath.Join(p.dir, "public", "v1"))
	var last error
	for found, err := range snakepit.Stream[[]string](t.Context(), b.client, "each", map[string]any{"codes": []string{scan, untilGone + scan}}) {
		last = err
		if err != nil {
			break
		}
		if len(found) != 1 {
			t.Fatalf("a chunk is %q", found)
		}
		b.stop(t, syscall.SIGKILL)
		publish(t, p, "v2")
		b.start(t)
	}
	if errdefs.ReasonOf(last) != errdefs.Conflict {
		t.Errorf("the stream ends with %v", last)
	}
}

func TestCallGetsAReplacedFileWholeOrFails(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, level, knob string) {
		t.Helper()
		publish(t, p, "app.ini")
		file := filepath.Join(p.dir, "public", "app.ini")
		b := p.serveHostile(t, knob, "start=fork", "sandbox.read="+file)
		replace := snakepit.OnProgress(func(snakepit.Progress) { publish(t, p, "app.ini") })
		got, err := b.try(t, fmt.Sprintf("ctx.progress(0.5); time.sleep(2); import configparser; result = len(configparser.ConfigParser().read(%q))", file), replace)
		if isRefused := errdefs.ReasonOf(err) == errdefs.Conflict; isRefused != (level == "landlock") || (!isRefused && got != "1") {
			t.Errorf("got %s, %v", got, err)
		}
	})
}

func TestFolderThatMovesBehindAnInnerLinkStaysReadable(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, _, knob string) {
		t.Helper()
		publish(t, p, "v1")
		app, link := filepath.Join(p.dir, "app"), filepath.Join(p.dir, "app", "current")
		if err := errors.Join(os.Mkdir(app, 0o755), os.Symlink("../public/.", link)); err != nil {
			t.Fatal(err)
		}
		b := p.serveHostile(t, knob, "start=fork", "sandbox.read="+app+","+link)
		scan := fmt.Sprintf("import glob; result = glob.glob('*', root_dir=%q)", link)
		b.want(t, scan, "[v1]")
		moved := filepath.Join(p.dir, "d\xe9plac\xe9")
		if err := errors.Join(os.Rename(filepath.Join(p.dir, "public"), moved), os.Remove(link), os.Symlink(moved, link)); err != nil {
			t.Fatal(err)
		}
		b.want(t, scan, "[v1]")
	})
}

func TestPathThatLeavesALinkNamesWhatTheKernelFinds(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, _, knob string) {
		t.Helper()
		decoy := publish(t, p, "unnamed")
		for _, folder := range []string{"releases/1", "releases/public/named"} {
			if err := os.MkdirAll(filepath.Join(p.dir, folder), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Symlink("releases/1", filepath.Join(p.dir, "current")); err != nil {
			t.Fatal(err)
		}
		b := p.serveHostile(t, knob, "sandbox.read=current/../public")
		b.want(t, fmt.Sprintf("result = os.listdir(%q)", p.dir+"/current/../public"), "[named]")
		b.want(t, decoy, "[]")
	})
}

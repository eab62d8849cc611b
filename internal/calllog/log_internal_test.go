package calllog

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/internal/conceal"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func openAt(path string) *Log {
	redact := func(_, text string) string { return strings.ReplaceAll(text, "hunter2", "***") }
	return Open(Config{Path: path, Redact: redact, Logger: hclog.NewNullLogger()})
}

func newLog(t *testing.T) *Log {
	t.Helper()
	return openAt(filepath.Join(t.TempDir(), File))
}

// stored lets the log write, and returns its file.
func stored(t *testing.T, l *Log) []byte {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	l.Run(ctx)
	content, err := os.ReadFile(l.cfg.Path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func put(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func failure(id, text string) Call {
	err := &errdefs.Error{Reason: errdefs.PythonException, Message: "KeyError: " + text, Exception: &errdefs.Exception{Type: "KeyError", Traceback: "in score: " + text}}
	return Call{Where: errdefs.Where{Pool: "p", Tool: "score", Call: id, Session: "of-" + id}, Err: err}
}

func success(id string, took time.Duration) Call {
	c := failure(id, "")
	c.Err, c.Tool = nil, took
	return c
}

func find(l *Log, q *Query) *snakepitv1.FindCallsResponse {
	return l.Find(q, func(string) bool { return true })
}

func ids(l *Log, q *Query) string {
	var all []string
	for _, r := range find(l, q).GetCalls() {
		all = append(all, r.GetId())
	}
	if q.GetKind() != Slow {
		slices.Sort(all)
	}
	return strings.Join(all, " ")
}

func TestEachFieldFindsItsCallAfterARestart(t *testing.T) {
	t.Parallel()
	l, a := newLog(t), failure("shop/a", "tea")
	a.Where.Session, a.Where.Worker, a.Identity, a.QueueName = "shop/ann", "w1", `{"kind":"token","name":"shop"}`, "tenant"
	l.Add(a)
	l.Add(Call{Where: errdefs.Where{Pool: "q", Tool: "look", Call: "b"}, Err: errdefs.New(errdefs.Internal, "look failed: internal error 0123456789ab")})
	l.Add(success("c", time.Second))
	stored(t, l)
	l = openAt(l.cfg.Path)
	_, shown, _ := strings.Cut(conceal.NewLog(hclog.NewNullLogger()).Error(errdefs.Locate(a.Err, a.Where)).Message, ": ")
	tomorrow := timestamppb.New(time.Now().Add(24 * time.Hour))
	for want, queries := range map[string][]*Query{
		"shop/a": {
			{Id: "a"},
			{Id: "shop/a"},
			{Id: strings.TrimPrefix(shown, "internal error ")},
			{Search: shown},
			{Session: "ann"},
			{Worker: "w1"},
			{Caller: "shop"},
			{Caller: "tenant"},
			{Reason: "python_exception"},
			{Search: "TEA ann"},
		},
		"b":          {{Pool: "q"}, {Tool: "look"}, {Id: "0123456789ab"}},
		"c":          {{Kind: Slow}, {SlowerThanUs: 1e6}},
		"b shop/a":   {{Kind: Failed}},
		"b c shop/a": {{}, {Until: tomorrow}},
		"":           {{Since: tomorrow}, {Session: "nn"}, {Search: "tea look"}},
	} {
		for _, q := range queries {
			if got := ids(l, q); got != want {
				t.Errorf("%v finds %q, want %q", q, got, want)
			}
		}
	}
	if got := l.Find(nil, func(pool string) bool { return pool == "q" }); got.GetTotal() != 1 {
		t.Errorf("a reader of one pool gets %v", got)
	}
}

func TestAFloodIsBoundedCountedAndSparesOthers(t *testing.T) {
	t.Parallel()
	const calls = 4 * maxQueued * 4
	long := strings.Repeat("x", maxDetail)
	for name, vary := range map[string]func(c *Call, i int){
		"one identity":    func(c *Call, _ int) { c.Identity = `{"name":"flood"}` },
		"one queue name":  func(c *Call, _ int) { c.QueueName = "flood" },
		"many identities": func(c *Call, i int) { c.Where.Tool, c.Identity = "other", fmt.Sprintf(`{"name":"%d"}`, i) },
		"made-up tools": func(c *Call, i int) {
			c.Where.Tool, c.Err = fmt.Sprint(i), &errdefs.Error{Reason: errdefs.ToolNotFound, Message: long, Hint: long}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLog(t)
			l.Add(failure("rare", "tea"))
			for i := range calls {
				c := failure("often", long)
				vary(&c, i)
				l.Add(c)
				if i%(2*maxQueued) == maxQueued+maxQueued/3 && len(stored(t, l)) > maxBytes {
					t.Fatal("the file is too large")
				}
			}
			stored(t, l)
			l = openAt(l.cfg.Path)
			found := find(l, nil)
			sum := uint64(found.GetTotal())
			for _, d := range found.GetDropped() {
				sum += d.GetCount()
			}
			if ids(l, &Query{Id: "rare"}) != "rare" || sum != calls+1 || len(found.GetDropped()) > maxDropKinds+1 || len(found.GetCalls()) != MaxFound {
				t.Errorf("rare is %q, and %d calls are kept or counted, in %d counts", ids(l, &Query{Id: "rare"}), sum, len(found.GetDropped()))
			}
		})
	}
}

func TestTheSlowestOfEachHourStayUntilTheyExpire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLog(t)
		for i := range 2 * maxQueued {
			l.Add(success(fmt.Sprint(i), time.Second+time.Duration(i)*time.Millisecond))
		}
		stored(t, l)
		l.Add(success("not-slow-enough", time.Second))
		if len(l.queued) > 0 {
			t.Error("a call below the bar is queued")
		}
		<-time.After(time.Hour)
		l.Add(success("quick", MinSlow-1))
		l.Add(success("later", MinSlow))
		if got := ids(l, &Query{Kind: Slow}); got != "1023 1022 1021 1020 1019 1018 1017 1016 1015 1014 later" || len(find(l, nil).GetDropped()) > 0 {
			t.Errorf("got %s", got)
		}
		<-time.After(maxAge + time.Hour)
		if content := stored(t, l); len(content) > 0 {
			t.Errorf("the file has %q", content)
		}
	})
}

func TestDamageCostsOneRecordAndIsReported(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	for _, id := range []string{"a", "b", "c"} {
		l.Add(failure(id, "tea"))
	}
	whole := stored(t, l)
	for i := range whole {
		flipped := slices.Clone(whole)
		flipped[i] ^= 0x10
		if records, _, damaged := decode(flipped); len(records) != 2 || damaged == 0 {
			t.Fatalf("byte %d: %d records, %d damaged", i, len(records), damaged)
		}
	}
	put(t, l.cfg.Path, whole[:len(whole)-1])
	l = openAt(l.cfg.Path)
	l.Add(failure("d", "tea"))
	stored(t, l)
	l = openAt(l.cfg.Path)
	if dropped := find(l, nil).GetDropped(); ids(l, nil) != "a b d" || len(dropped) != 1 || dropped[0].GetCause() != causeDamaged || dropped[0].GetCount() != 1 {
		t.Errorf("got %v", find(l, nil))
	}
}

func TestRecordOfInvalidArgumentsQuotesNoValue(t *testing.T) {
	t.Parallel()
	err := &errdefs.Error{Reason: errdefs.InvalidArguments, Message: `"4111" is no integer`, Hint: `send 4111`, Path: "$.card"}
	r := recordOf(&Call{Err: err}, time.Now())
	if r.GetReason() != string(errdefs.InvalidArguments) || r.GetMessage() != "$.card" || r.GetDetail() != "" {
		t.Errorf("the record is %v", r)
	}
	err = errdefs.New(errdefs.InvalidArguments, "tool add takes no chunks")
	if r := recordOf(&Call{Err: err}, time.Now()); r.GetMessage() != err.Message {
		t.Errorf("without a path, the record is %v", r)
	}
}

func TestEraseLeavesNoByteOfASession(t *testing.T) {
	t.Parallel()
	for name, add := range map[string]func(t *testing.T, l *Log) *Log{
		"queued":  func(_ *testing.T, l *Log) *Log { return l },
		"written": func(t *testing.T, l *Log) *Log { t.Helper(); stored(t, l); return openAt(l.cfg.Path) },
		"outranked": func(t *testing.T, l *Log) *Log {
			t.Helper()
			stored(t, l)
			for range slowPerHour {
				l.Add(success("bob", time.Minute))
			}
			return l
		},
		"damaged, beside a leftover": func(t *testing.T, l *Log) *Log {
			t.Helper()
			content := stored(t, l)
			put(t, l.file.temp(), content)
			put(t, l.cfg.Path, bytes.ReplaceAll(content, []byte("of-ann"), []byte("of+ann")))
			return openAt(l.cfg.Path)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLog(t)
			l.Add(success("ann", time.Second))
			l.Add(failure("bob", "tea"))
			l = add(t, l)
			if err := l.Erase(t.Context(), []string{"of-ann", ""}); err != nil {
				t.Fatal(err)
			}
			all, _ := filepath.Glob(l.cfg.Path + "*")
			content, _ := os.ReadFile(l.cfg.Path)
			if len(all) != 1 || bytes.Contains(content, []byte("ann")) || !bytes.Contains(content, []byte("tea")) || ids(l, &Query{Id: "ann"}) != "" {
				t.Errorf("the files are %q, with %q", all, content)
			}
		})
	}
}

func TestAFileThatCannotBeWrittenFailsOnlyErase(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "later")
	l := openAt(filepath.Join(dir, File))
	l.Add(failure("ann", "tea"))
	l.Add(failure("bob", "tea"))
	if err := l.Erase(t.Context(), []string{"of-ann"}); err == nil || ids(l, nil) != "bob" {
		t.Errorf("got %v, and %q", err, ids(l, nil))
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	stored(t, l)
	if got := ids(openAt(l.cfg.Path), nil); got != "bob" {
		t.Errorf("the file has %q", got)
	}
}

func TestTheLargestRecordFitsAFrameAndHidesSecrets(t *testing.T) {
	t.Parallel()
	l, long := newLog(t), strings.Repeat("€\xff", 1<<15)
	c := failure(long, "hunter2 "+long+" the cause")
	c.Where.Pool, c.Where.Tool, c.Where.Worker, c.QueueName = long, long, long, long
	l.Add(c)
	content := stored(t, l)
	if records, _, _ := decode(content); len(records) != 1 || bytes.Contains(content, []byte("hunter2")) || !strings.HasSuffix(records[0].GetMessage(), "the cause") {
		t.Errorf("got %v", records)
	}
	if Check(&Query{Search: long}) == nil || Check(&Query{Kind: "odd"}) == nil || Check(nil) != nil {
		t.Error("Check takes a wrong query, or refuses the empty one")
	}
}

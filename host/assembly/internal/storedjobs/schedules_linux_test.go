package storedjobs_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const scheduled = "schedule:default:tick"

// declare writes an adapter whose tool tick has some options and parameters.
func (r *rig) declare(options, parameters string) {
	r.t.Helper()
	r.cfg.Adapter = filepath.Join(r.notes, "ticks.py")
	code := "from snakepit import tool\n@tool(" + options + ")\ndef tick(" + parameters + ") -> str:\n    return 'tock'\n"
	r.must(os.WriteFile(r.cfg.Adapter, []byte(code), 0o600))
}

func (r *rig) awaitSchedule(what string, holds func(*snakepit.Job) bool) (job *snakepit.Job) {
	r.t.Helper()
	r.until(what, func() bool {
		job, _ = snakepit.FindJob(r.t.Context(), r, scheduled)
		return job != nil && holds(job)
	})
	return job
}

func TestDeclaredScheduleFollowsTheCode(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1")
	r.declare(`every="1h"`, "")
	first := r.start().awaitSchedule("it has run", func(j *snakepit.Job) bool { return time.Until(j.Due) > time.Minute })
	r.wantText(first, "tock")
	r.wantError(first.Cancel(t.Context()), errdefs.Conflict, "declares")
	for _, plan := range []snakepit.Plan{{}, {Replace: true}} {
		_, err := snakepit.Submit(t.Context(), r, "tick", nil, plan, snakepit.CallID(scheduled))
		r.wantError(err, errdefs.InvalidArguments, "choose another id")
	}
	if n, err := snakepit.CancelJobs(t.Context(), r, snakepit.JobFilter{Tool: "tick"}); n != 0 || err != nil {
		t.Errorf("%d are cancelled, %v", n, err)
	}

	r.must(r.Close())
	r.declare(`every=3600, idempotent=True`, "")
	if again := r.start().awaitSchedule("it's renewed", func(j *snakepit.Job) bool { return j.Attempts > 1 }); !again.Due.Equal(first.Due) {
		t.Errorf("a restart has moved it from %s to %s", first.Due, again.Due)
	}

	r.declare(`every=3600`, "")
	r.must(r.Reload(t.Context(), "", nil))
	r.awaitSchedule("it has one attempt again", func(j *snakepit.Job) bool { return j.Attempts == 1 && j.Due.Equal(first.Due) })
	r.declare(`cron="0 3 * * *", zone="Europe/Berlin"`, "")
	r.must(r.Reload(t.Context(), "", nil))
	r.awaitSchedule("it has changed", func(j *snakepit.Job) bool { return j.Zone == "Europe/Berlin" })
	r.declare("", "")
	r.must(r.Reload(t.Context(), "", nil))
	r.awaitSchedule("it has gone", func(j *snakepit.Job) bool { return j.State == snakepit.JobCancelled })
	if ids := r.ids(r); strings.Count(ids, scheduled+"@") != 1 {
		t.Errorf("the jobs are %s", ids)
	}
}

func TestScheduleGoesWithItsPool(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1")
	r.declare(`cron="@daily"`, "")
	adapter := r.cfg.Adapter
	r.cfg.Adapter, r.cfg.File = "", filepath.Join(r.notes, "snakepit.yaml")
	configure := func(pool string) {
		r.must(os.WriteFile(r.cfg.File, []byte("pools: {"+pool+": {adapter: "+adapter+"}}"), 0o600))
	}
	configure("default")
	r.start().awaitSchedule("it's stored", func(j *snakepit.Job) bool { return j.State == snakepit.JobQueued })
	r.must(r.Close())
	configure("other")
	r.start().awaitSchedule("it has gone", func(j *snakepit.Job) bool { return j.State == snakepit.JobCancelled })
}

func TestCallerCannotTakeTheIDOfASchedule(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1").start()
	_, err := snakepit.Submit(t.Context(), r, "who", nil, snakepit.Plan{}, snakepit.CallID("schedule:default:who"))
	r.wantError(err, errdefs.InvalidArguments, "choose another id")
	r.wantText(r.submit(r, "who", nil, snakepit.Plan{}, snakepit.CallID("schedule:daily")), "")
}

func TestReloadNamesTheJobWhoseFieldTheNewCodeWouldIgnore(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1")
	r.cfg.Adapter = filepath.Join(r.notes, "shop.py")
	write := func(field string) {
		code := "from pydantic import *\nfrom snakepit import tool\nclass Order(BaseModel):\n    " + field + "\n@tool\ndef total(orders: list[Order]) -> None: ...\n"
		r.must(os.WriteFile(r.cfg.Adapter, []byte(code), 0o600))
	}
	write("coupon: int = 0")
	r.submit(r.start(), "total", args{"orders": []args{{}, {"coupon": 1}}}, snakepit.Plan{After: time.Hour}, snakepit.CallID("old"))
	for _, c := range []struct{ field, want string }{
		{"discount: int = Field(0, validation_alias=AliasChoices('discount', 'coupon'))", ""},
		{"discount: int = 0", `"old" of total (the tool doesn't read orders[1].coupon)`},
	} {
		write(c.field)
		var warned string
		r.must(r.Reload(t.Context(), "", func(p poolstatus.ReloadProgress) { warned += p.Warning }))
		if !strings.Contains(warned, c.want) || (warned == "") != (c.want == "") {
			t.Errorf("with %s the reload says %q", c.field, warned)
		}
	}
}

func TestRetrySkipsTheJobWhoseFieldThePresentCodeWouldIgnore(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1")
	r.cfg.Adapter = filepath.Join(r.notes, "shop.py")
	write := func(field, body string) {
		code := "from pydantic import *\nfrom snakepit import tool\nclass Order(BaseModel):\n    " + field + "\n@tool\ndef bill(order: Order) -> str: " + body + "\n"
		r.must(os.WriteFile(r.cfg.Adapter, []byte(code), 0o600))
	}
	reload := func(field string) {
		write(field, "return str(order.count)")
		r.must(r.Reload(t.Context(), "", func(poolstatus.ReloadProgress) {}))
	}
	failing := func(id string, order args) *snakepit.Job {
		job := r.submit(r, "bill", args{"order": order}, snakepit.Plan{}, snakepit.CallID(id))
		r.wantError(job.Result(t.Context(), nil), errdefs.PythonException, "no bank")
		return job
	}
	write("qty: int = 1", "raise ValueError('no bank')")
	r.start()
	three, plain, junk := failing("three", args{"qty": 3}), failing("plain", args{}), failing("junk", args{"junk": 1})
	r.must(junk.Retry(t.Context())) // The code that it was submitted to ignores that field too.
	r.wantError(junk.Result(t.Context(), nil), errdefs.PythonException, "no bank")

	reload("count: int = 1")
	r.wantError(three.Retry(t.Context()), errdefs.Conflict, "doesn't read order.qty")
	_, err := snakepit.RetryJobs(t.Context(), r, snakepit.JobFilter{Tool: "bill"})
	r.wantError(err, errdefs.Conflict, `retried 1 of the jobs, and skipped 2; the first: job "three"`)
	r.wantText(plain, "1")

	reload("count: int = Field(1, validation_alias=AliasChoices('count', 'qty'))")
	r.must(three.Retry(t.Context()))
	r.wantText(three, "3")
}

func TestHostWithoutAStoreSaysThatItCannotRunASchedule(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1")
	r.declare(`cron="@daily"`, "")
	r.cfg.Jobs = nil
	r.start().until("the status says so", func() bool {
		return slices.ContainsFunc(r.Warnings(), func(w string) bool { return strings.Contains(w, "tick") && strings.Contains(w, "no driver") })
	})
}

func TestWrongNamesAreRefusedAtOnceAndAReloadNamesTheJobsThatNoLongerFit(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1")
	r.declare("", "count: int")
	later := snakepit.Plan{After: time.Hour}
	_, err := snakepit.Submit(t.Context(), r.start(), "tick", args{"cuont": 1}, later)
	r.wantError(err, errdefs.InvalidArguments, "did you mean count?")
	_, err = snakepit.Submit(t.Context(), r, "tick", nil, later)
	r.wantError(err, errdefs.InvalidArguments, `lacks the argument "count"`)
	r.submit(r, "tick", args{"count": []int{1}}, later, snakepit.CallID("old"))

	r.declare("", "total: int = 0")
	var warned string
	r.must(r.Reload(t.Context(), "", func(p poolstatus.ReloadProgress) { warned += p.Warning }))
	if !strings.Contains(warned, `"old" of tick (the tool has no argument "count")`) {
		t.Errorf("the reload says %q", warned)
	}
	r.submit(r, "tick", args{"count": []int{1}}, later, snakepit.CallID("old"))
}

func TestReloadOfTheConfigurationNamesTheJobsThatNoLongerFit(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1")
	r.declare("", "count: int")
	r.cfg.File = filepath.Join(r.notes, "snakepit.yaml")
	r.must(os.WriteFile(r.cfg.File, []byte("env: {A: one}"), 0o600))
	r.submit(r.start(), "tick", args{"count": 1}, snakepit.Plan{After: time.Hour}, snakepit.CallID("old"))
	r.declare("", "total: int = 0")
	r.must(os.WriteFile(r.cfg.File, []byte("env: {A: two}"), 0o600))
	done, err := r.ReloadConfig(t.Context())
	if err != nil || len(done.Warnings) != 1 || !strings.Contains(done.Warnings[0].Text, `"old" of tick`) {
		t.Errorf("the reload says %v, %v", done.Warnings, err)
	}
}

func TestHostThatSkipsSchedulesNeitherRunsNorRemovesOne(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1")
	r.declare(`every="1s"`, "")
	r.start().awaitSchedule("it's stored", func(*snakepit.Job) bool { return true })
	r.must(r.Close())
	r.cfg.SkipSchedules = true
	before := r.start().awaitSchedule("it's still stored", func(*snakepit.Job) bool { return true })
	r.wantText(r.submit(r, "tick", nil, snakepit.Plan{After: 2 * time.Second}), "tock")
	r.awaitSchedule("it's as it was", func(j *snakepit.Job) bool { return j.State == snakepit.JobQueued && j.Due.Equal(before.Due) })
}

func TestAuditLogHasTheFilterOfAChange(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1").start()
	_, err := snakepit.CancelJobs(t.Context(), r, snakepit.JobFilter{Tool: "tick", Since: time.Unix(60, 0)})
	r.must(err)
	text, err := os.ReadFile(filepath.Join(r.cfg.DataDir, "audit.log"))
	if !strings.Contains(string(text), `"jobs":{"since":"1970-01-01T00:01:00Z","tool":"tick"}`) {
		t.Errorf("the audit log has %s, %v", text, err)
	}
}

package pool

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

var errCrash = errors.New("signal: segmentation fault")

// bench is a breaker on a clock of its own, with the states that it told.
type bench struct {
	*testing.T
	*breaker

	now  time.Time
	told []poolstatus.BreakerState
}

func newBench(t *testing.T, cfg Breaker) *bench {
	t.Helper()
	b := &bench{T: t, now: time.Unix(1e9, 0)}
	cfg = cfg.WithDefaults()
	b.breaker = newBreaker("ml", func() Breaker { return cfg }, func(s poolstatus.BreakerState, _ string) { b.told = append(b.told, s) })
	return b
}

func (b *bench) crash(n int) {
	for range n {
		b.Crashed(b.now, errCrash, false)
	}
}

// admits lets a call through, and gives its probe.
func (b *bench) admits() uint64 {
	b.Helper()
	probe, err := b.Admit(b.now)
	if err != nil {
		b.Fatalf("refused: %v", err)
	}
	return probe
}

func (b *bench) refuses(after time.Duration) {
	b.Helper()
	_, err := b.Admit(b.now)
	var e *errdefs.Error
	if !errors.As(err, &e) || e.Reason != errdefs.CircuitOpen || e.RetryAfter != after || !errors.Is(err, errCrash) {
		b.Errorf("%v, want circuit_open for %s", err, after)
	}
}

func (b *bench) wantTold(want ...poolstatus.BreakerState) {
	b.Helper()
	if !slices.Equal(b.told, want) || len(want) > 0 && b.Status().State != want[len(want)-1] {
		b.Errorf("told %v, and is %s; want %v", b.told, b.Status().State, want)
	}
}

func TestProbesDecideWhetherAnOpenBreakerCloses(t *testing.T) {
	t.Parallel()
	b := newBench(t, Breaker{Threshold: 3, Reset: 10 * time.Second, Probes: 2})
	b.crash(2)
	if b.admits() != 0 || b.Quiet() {
		t.Error("two crashes of three have opened it, or weren't counted")
	}
	b.crash(1)
	b.refuses(10 * time.Second)
	b.now = b.now.Add(10 * time.Second)
	first, second := b.admits(), b.admits()
	b.refuses(time.Second) // while both are under way
	b.GiveBack(second)
	third := b.admits()
	b.Succeeded(first)
	b.wantTold(poolstatus.BreakerOpen, poolstatus.BreakerHalfOpen)
	b.Succeeded(third)
	b.wantTold(poolstatus.BreakerOpen, poolstatus.BreakerHalfOpen, poolstatus.BreakerClosed)
	if b.admits() != 0 || !b.Quiet() {
		t.Error("it remembers what is over")
	}
}

func TestProbeThatCrashesOpensTheBreakerAgain(t *testing.T) {
	t.Parallel()
	b := newBench(t, Breaker{Threshold: 1, Reset: time.Second})
	b.crash(1)
	b.now = b.now.Add(time.Second)
	if b.admits() == 0 {
		t.Error("the first call after Reset is no probe")
	}
	b.crash(1)
	b.refuses(time.Second)
	b.wantTold(poolstatus.BreakerOpen, poolstatus.BreakerHalfOpen, poolstatus.BreakerOpen)
}

func TestProbeThatTakesLongerThanResetLetsAnotherThrough(t *testing.T) {
	t.Parallel()
	b := newBench(t, Breaker{Threshold: 1, Reset: time.Second})
	b.crash(1)
	b.now = b.now.Add(time.Second)
	slow := b.admits()
	b.now = b.now.Add(time.Second)
	if next := b.admits(); next == 0 || next == slow {
		t.Errorf("probe %d follows probe %d", next, slow)
	}
	b.GiveBack(slow) // of an earlier round: it makes no room
	b.refuses(time.Second)
}

func TestKillsThatComeTogetherAreOneFailure(t *testing.T) {
	t.Parallel()
	b := newBench(t, Breaker{Threshold: 2})
	for range 5 {
		b.Crashed(b.now, errCrash, true)
		b.now = b.now.Add(20 * time.Millisecond)
	}
	if s := b.Status(); s.Failures != 1 || s.State != poolstatus.BreakerClosed {
		t.Errorf("%+v", s)
	}
	b.now = b.now.Add(time.Second)
	b.Crashed(b.now, errCrash, true)
	b.wantTold(poolstatus.BreakerOpen)
}

func TestStartThatSucceedsTakesBackThoseThatFailed(t *testing.T) {
	t.Parallel()
	b := newBench(t, Breaker{Threshold: 2})
	b.StartFailed(b.now, errCrash)
	b.StartFailed(b.now, errCrash)
	b.wantTold(poolstatus.BreakerOpen)
	b.Started()
	b.wantTold(poolstatus.BreakerOpen, poolstatus.BreakerClosed)
	b.crash(1)
	b.Started()
	if s := b.Status(); s.Failures != 1 {
		t.Errorf("a start took back a crash: %+v", s)
	}
}

func TestNegativeThresholdMeansNoBreaker(t *testing.T) {
	t.Parallel()
	b := newBench(t, Breaker{Threshold: -1})
	b.crash(100)
	b.admits()
	b.wantTold()
}

func TestCallThatIsNoProbeIsRefusedOnceTheBreakerHasOpened(t *testing.T) {
	t.Parallel()
	b := newBench(t, Breaker{Threshold: 1})
	admitted := b.admits()
	b.crash(1)
	if err := b.Refuses(b.now, admitted); errdefs.ReasonOf(err) != errdefs.CircuitOpen {
		t.Error(err)
	}
	if err := b.Refuses(b.now, 1); err != nil {
		t.Errorf("a probe is refused: %v", err)
	}
}

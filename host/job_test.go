package host_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (r *rig) jobs() jobs.Door {
	return func(ctx context.Context, req driver.Request, each func(driver.Message) error) error {
		c, err := r.Open(ctx, req)
		if err != nil {
			return err
		}
		defer c.Close()
		return calls.ReadEach(ctx, c, each)
	}
}

func (r *rig) startJob(req driver.Request) jobs.State {
	r.Helper()
	job, err := r.jobs().Start(r.Context(), req)
	if err != nil {
		r.Fatalf("start job %s: %v", req.CallID, err)
	}
	return job
}

func (r *rig) readJob(id string) (result []byte, err error) {
	err = r.jobs().Read(r.Context(), jobs.State{ID: id}, 0, func(m driver.Message) error {
		result = m.Payload
		return nil
	})
	return result, err
}

func TestWaitingJobsFollowTheirSessionInOrder(t *testing.T) {
	var mu sync.Mutex
	var ran []string
	step := drivertest.Tool{Tool: driver.Tool{Name: "step"}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
		mu.Lock()
		ran = append(ran, string(c.Payload))
		mu.Unlock()
		return takes(2*time.Second)(ctx, c)
	}}
	withStep := func(id string, c *host.Config, l *drivertest.Launcher) {
		patient(id, c, l)
		l.Tools = append(l.Tools, step)
	}
	bubbleOfOwners(t, 3, withStep, func(n *owners) {
		n.opened(noteds, "n1")
		var ids []string
		var readers sync.WaitGroup
		for i := range 9 {
			id, via := fmt.Sprint("job-", i), n.rigs[fmt.Sprint("n", 1+i%3)]
			ids = append(ids, id)
			via.startJob(driver.Request{Tool: "step", Session: noteds, CallID: id, Payload: []byte(id)})
			readers.Go(func() {
				if got, err := via.readJob(id); string(got) != id || err != nil {
					n.Errorf("%s gave %q, %v", id, got, err)
				}
			})
		}
		n.handOver("n1", "n2")
		n.handOver("n2", "n1")
		n.handOver("n1", "n3")
		readers.Wait()
		if !slices.Equal(ran, ids) {
			n.Errorf("the jobs ran as %v", ran)
		}
	})
}

func TestJobThatItsHostsStopFindsWaitingSaysThatItHasNotRun(t *testing.T) {
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		one(c, l)
		c.ShutdownTimeout = time.Second
	}, func(r *rig) {
		r.startJob(driver.Request{Tool: "busy", CallID: "running"})
		r.startJob(driver.Request{Tool: "echo", CallID: "waiting"})
		if err := r.stop(); err != nil {
			r.Fatal(err)
		}
		err := errdefs.FromProto(r.Handover().KeptResults().Find(replicated.ClaimKeyOf("waiting")).GetError())
		if errdefs.ReasonOf(err) != errdefs.NoWorkers || errdefs.MayHaveRun(err) {
			r.Error(err)
		}
	})
}

func TestJobsGetRoomForTheirArgumentsWhenEarlierOnesHaveBegun(t *testing.T) {
	inBubble(t, one, func(r *rig) {
		large := driver.Request{Tool: "fail", Caller: "bob", Payload: make([]byte, 22<<20)}
		for range 2 {
			r.startJob(driver.Request{Tool: "busy"})
			r.startJob(large)
			last := r.startJob(large)
			_, err := r.jobs().Start(r.Context(), large)
			r.wantReason(err, errdefs.RateLimited)
			_, err = r.readJob(last.ID)
			r.wantReason(err, errdefs.PythonException)
		}
	})
}

func TestOnlyAFetchedJobsResultMayGiveWay(t *testing.T) {
	inBubble(t, nil, func(r *rig) {
		r.must(driver.Request{Tool: "work", CallID: "call", Named: true, Payload: []byte("a")})
		for _, id := range []string{"fetched", "unfetched"} {
			r.startJob(driver.Request{Tool: "work", CallID: id, Payload: []byte(id)})
			if got, err := r.readJob(id); string(got) != id {
				r.Fatalf("%q, %v", got, err)
			}
		}
		r.jobs().MarkDelivered(r.Context(), "fetched")
		if got := r.Handover().KeptResults().Delivered(); !slices.Equal(got, []replicated.ClaimKey{replicated.ClaimKeyOf("fetched")}) {
			r.Errorf("delivered: %x", got)
		}
	})
}

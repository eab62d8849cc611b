package client

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// TestDeadlineOfTheCallerIsNoSignOfLife: calls with short deadlines mustn't keep a silent node
// from being probed, since a longer call waits there for good.
func TestDeadlineOfTheCallerIsNoSignOfLife(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, n := &clusterConn{}, newNodeConn("a", nil, nil)
		n.beginRequest()
		defer n.endRequest()
		for range 3 {
			time.Sleep(answerTimeout / 2)
			c.noteAnswer(n, "", nil, errdefs.New(errdefs.Deadline, "the call's deadline has passed"))
		}
		if !n.needsProbe(time.Now()) {
			t.Error("a node that has never answered isn't probed")
		}
	})
}

// TestSilentNodeWithOnlyShortCallsIsProbed: no request is open when the client looks for
// silent nodes.
func TestSilentNodeWithOnlyShortCallsIsProbed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, n := &clusterConn{}, newNodeConn("a", nil, nil)
		call := func(outcome error) {
			n.beginRequest()
			time.Sleep(answerTimeout / 4)
			n.endRequest()
			c.noteAnswer(n, "", nil, outcome)
			time.Sleep(answerTimeout / 4)
		}
		for range 3 {
			call(nil)
		}
		if n.needsProbe(time.Now()) {
			t.Error("a node that answers is probed")
		}
		for range 3 {
			call(errdefs.New(errdefs.Deadline, "the call's deadline has passed"))
		}
		if !n.needsProbe(time.Now()) {
			t.Error("a node that has answered none of three calls isn't probed")
		}
		n.probing = false
		n.markDown()
		if n.needsProbe(time.Now().Add(time.Hour)) {
			t.Error("a node is probed although it's known to be down, and has no request")
		}
	})
}

// twoNodes are the connections to a and b, which are never used.
func twoNodes() *clusterConn {
	return &clusterConn{nodes: []*nodeConn{newNodeConn("a", nil, nil), newNodeConn("b", nil, nil)}}
}

func TestCallThatANodeCantTakeGoesToAnother(t *testing.T) {
	t.Parallel()
	for _, reason := range []errdefs.Reason{errdefs.DiskFull, errdefs.Draining, errdefs.NoQuorum, errdefs.Fenced, errdefs.SessionMoved, errdefs.HostUnreachable} {
		c := twoNodes()
		ask := func(n *nodeConn) error {
			err := error(nil)
			if n.address == "a" {
				err = errdefs.New(reason, "not here")
			}
			c.noteAnswer(n, "s", nil, err)
			return err
		}
		for range 3 { // each node is the first to be asked once
			if err := c.try(t.Context(), "s", false, ask); err != nil {
				t.Errorf("after %s: %v", reason, err)
			}
		}
		ran := errdefs.New(reason, "it was under way")
		ran.MayHaveRun = true
		if err := c.try(t.Context(), "s", false, func(*nodeConn) error { return ran }); !errdefs.MayHaveRun(err) {
			t.Errorf("a call that may have run, after %s: %v", reason, err)
		}
	}
}

// TestCallWithoutAMajorityIsGivenUpSoon: one node has no majority, and the other one is gone.
func TestCallWithoutAMajorityIsGivenUpSoon(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, mayHaveRun := range []bool{false, true} {
			c, began := twoNodes(), time.Now()
			first := errdefs.New(errdefs.Fenced, "its lease has ended")
			first.MayHaveRun = mayHaveRun
			answers := []error{first}
			err := c.try(t.Context(), "s", true, func(n *nodeConn) error {
				if n.address == "b" {
					return errdefs.New(errdefs.HostUnreachable, "it's off")
				}
				answers = append(answers, errdefs.New(errdefs.NoQuorum, "it's alone"))
				last := answers[0]
				answers = answers[1:]
				return last
			})
			if errdefs.ReasonOf(err) != errdefs.NoQuorum || errdefs.MayHaveRun(err) != mayHaveRun {
				t.Errorf("%v (may have run: %t)", err, errdefs.MayHaveRun(err))
			}
			if took := time.Since(began); took < quorumWait || took > 2*quorumWait {
				t.Errorf("it took %s", took)
			}
		}
	})
}

// TestCallWaitsForAnElectionAfterItsOwnersLoss: the client was given node a, which has no lease
// during the election, and says that the session's owner b doesn't answer.
func TestCallWaitsForAnElectionAfterItsOwnersLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for election, want := range map[time.Duration]bool{quorumWait / 2: true, time.Hour: false} {
			c, began := twoNodes(), time.Now()
			c.preferred = c.nodes[0]
			err := c.try(t.Context(), "s", false, func(n *nodeConn) error {
				if n.address == "a" && time.Since(began) >= election {
					return nil
				}
				e := errdefs.New(errdefs.HostUnreachable, "b doesn't answer")
				if n.address == "a" {
					e.Where.Node = "b"
				}
				return e
			})
			if took := time.Since(began); (err == nil) != want || took > 2*quorumWait {
				t.Errorf("an election of %s: %v after %s", election, err, took)
			}
		}
	})
}

func TestClientOfOneNodeGivesUpAtOnceWhenItReachesNone(t *testing.T) {
	t.Parallel()
	c, attempts := twoNodes(), 0
	c.preferred = c.nodes[0]
	err := c.try(t.Context(), "s", false, func(*nodeConn) error {
		attempts++
		return errdefs.New(errdefs.HostUnreachable, "it's off")
	})
	if errdefs.ReasonOf(err) != errdefs.HostUnreachable || attempts != len(c.nodes) {
		t.Errorf("%v after %d attempts", err, attempts)
	}
}

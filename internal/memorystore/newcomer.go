package memorystore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/sleep"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// A node that starts with an empty store is a newcomer: it may replace a node whose copies are gone, and an orchestrator
// takes the next node away as soon as this one is ready. It stays a newcomer until the repair is done, or has stalled.

const (
	// newcomerFile is in the store's folder while a newcomer waits, so that the wait outlasts a restart.
	newcomerFile = "newcomer"
	// stallAfter is how long the repair may make no progress. It outlasts the grace of a node that is down, and a second try.
	stallAfter = 3 * absenceGrace
	// transferWait bounds the wait for the copies that are under way when the repair seems to have stalled.
	transferWait = 30 * time.Minute
	// settlePause is the least time between two looks at the repair's progress.
	settlePause = time.Second
)

// CheckRepaired fails with checkpoint.ErrRepairing while this node is a newcomer, and checkpoints lack copies. It's true
// to the cluster once this node's registry has caught up. While many sessions are left, it repeats the last count of
// awaitRepair, so that frequent probes don't keep the node counting. It doesn't block.
func (s *Store) CheckRepaired() error {
	if !s.isNewcomer.Load() {
		return nil
	}
	left := int(s.leftToRepair.Load())
	if left <= manySessions {
		left = s.unrepaired()
	}
	if left > 0 {
		return fmt.Errorf("%w: %d to go", checkpoint.ErrRepairing, left)
	}
	return nil
}

func (s *Store) startsAsNewcomer() bool {
	_, err := os.Stat(s.newcomerPath())
	return err == nil || !s.disk.exists()
}

func (s *Store) newcomerPath() string { return filepath.Join(s.cfg.Dir, newcomerFile) }

// settleIn ends this node's time as a newcomer, unless ctx ends first.
func (s *Store) settleIn(ctx context.Context) {
	if !s.isNewcomer.Load() {
		return
	}
	left := s.awaitRepair(ctx)
	if ctx.Err() != nil {
		return
	}
	if left > 0 {
		s.log.Error("the repair of copies makes no progress, and this node is ready without it; take no other node away until `snakepit cluster status` allows it", "sessions", left)
	}
	s.isNewcomer.Store(false)
	_ = os.Remove(s.newcomerPath()) // If it stays, the next start looks at the copies once more.
}

// awaitRepair waits while the number of sessions that lack a copy falls, and returns the last number.
func (s *Store) awaitRepair(ctx context.Context) int {
	fewest, progressAt := math.MaxInt, time.Now()
	fewestAlive := math.MaxInt
	remember := sync.OnceFunc(s.rememberNewcomer)
	for ; ctx.Err() == nil; sleep.For(ctx, max(settlePause, scanRest(int(s.leftToRepair.Load())))) {
		isOverdue := time.Since(progressAt) >= stallAfter
		if isOverdue {
			s.awaitTransfers(ctx) // One large checkpoint can take longer than stallAfter.
		}
		if s.catchUp(ctx, consistentWait) != nil {
			progressAt = time.Now() // Without a majority the node isn't ready anyway.
			continue
		}
		left := s.unrepaired()
		if left > 0 {
			s.greet(ctx)
			left = s.unrepaired()
		}
		s.leftToRepair.Store(int64(left))
		if alive := s.view().alive(); alive < fewestAlive { // The loss of a further node begins the count anew.
			fewestAlive, fewest = alive, math.MaxInt
		}
		if left == 0 || (isOverdue && left >= fewest) {
			return left
		}
		remember()
		if left < fewest {
			fewest, progressAt = left, time.Now()
		}
	}
	return fewest
}

func (s *Store) rememberNewcomer() {
	err := s.open()
	if err == nil {
		err = errors.Join(s.disk.write(s.newcomerPath(), nil), s.disk.syncFolder(""))
	}
	if err != nil {
		s.log.Warn("after a restart this node won't wait for the repair of copies", "error", err)
	}
}

// unrepaired counts the sessions that need a further copy, and have one to make it from.
func (s *Store) unrepaired() (count int) {
	view := s.view()
	for live := range s.liveCopies(s.cfg.Registry.Rows(), view) {
		hasSource := len(live) > 0
		kept := slices.DeleteFunc(live, s.mayBeReplaced)
		if hasSource && slices.ContainsFunc(view.members, func(m Member) bool { return view.needs(kept, m) }) {
			count++
		}
	}
	return count
}

// mayBeReplaced reports whether a node stops, or hasn't answered this one. A dead node is up until its lease has ended.
func (s *Store) mayBeReplaced(m Member) bool {
	_, hasAnswered := s.greeted.Load(m.ID)
	return (m.State == Stopping && !m.IsPausing) || (!hasAnswered && m.ID != s.peers.ID())
}

// greet finds out which nodes answer.
func (s *Store) greet(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, checkWait)
	defer cancel()
	var dialling sync.WaitGroup
	defer dialling.Wait()
	_, others, _ := s.peers.members()
	for _, m := range others {
		dialling.Go(func() {
			if _, err := s.peers.Dial(ctx, m.ID); err == nil {
				s.greeted.Store(m.ID, struct{}{})
			}
		})
	}
}

// awaitTransfers returns when each node that answers has ended the round of repair that it's in.
func (s *Store) awaitTransfers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, transferWait)
	defer cancel()
	s.repair.awaitRound(ctx)
	_, others, _ := s.peers.members()
	for _, m := range others {
		conn, err := s.peers.Dial(ctx, m.ID)
		if err == nil {
			_, err = snakepitv1.NewMemoryClient(conn).AwaitRepair(ctx, &snakepitv1.MemoryAwaitRepairRequest{})
		}
		if err != nil {
			s.log.Debug("a node doesn't say whether it repairs copies", "node", m.ID, "error", err)
		}
	}
}

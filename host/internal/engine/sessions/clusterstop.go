package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// majorityPoll is how often a node checks whether so many nodes stop that the cluster will lose its majority.
const majorityPoll = 250 * time.Millisecond

// saveBeforeMajorityEnds stores what the save hooks give while the cluster is about to lose its majority, until ctx ends.
// When this node stops later, it can write nothing. The Keeper does the same for the sessions that have a memory.
func (l *Lifecycle) saveBeforeMajorityEnds(ctx context.Context) {
	for sleep.For(ctx, majorityPoll) {
		if !l.Memory.IsMajorityEnding() {
			continue
		}
		l.atSavingHomes(l.pools.Workers(""), func(m *pool.Member) { l.saveIdle(ctx, l.AtHome(m)) })
	}
}

func (l *Lifecycle) saveIdle(ctx context.Context, all []*Entry) {
	for _, s := range all {
		if s.hasSavedForStop() || s.UsesMemory() || s.State().Record.Local() || !s.mayGiveSaved() {
			continue
		}
		const hasData = false // so a session without saved bytes stays
		if l.giveUpWorker(ctx, s, forLastMajority, hasData) == isEmpty {
			s.noteSavedForStop()
		}
	}
}

// SaveBacklog says what the cluster's nodes have yet to save.
func (l *Lifecycle) SaveBacklog(ctx context.Context) checkpoint.Backlog {
	b := checkpoint.Backlog{Hooks: l.hooksByNode(ctx), HasWorkers: map[string]bool{}, HookTime: l.cfg.SaveTimeout, TimeLeft: l.timeForSaves()}
	processes, _ := l.registry.Processes(ctx) // Without the registry, no node can save anything.
	for _, p := range processes {
		b.HasWorkers[p.Owner.Node] = true
	}
	return b
}

// hooksByNode counts the sessions of which only a save hook may have data. It knows that only of the pools that this node has.
func (l *Lifecycle) hooksByNode(ctx context.Context) map[string]int {
	saving := map[string]bool{}
	for _, p := range l.pools.All() {
		if tools := p.Tools(); tools != nil && tools.HasSaveHook() {
			saving[p.Name()] = true
		}
	}
	if len(saving) == 0 {
		return nil
	}
	nodes := map[string]int{}
	records, _ := l.registry.Sessions(ctx) // Without the registry, no node can save anything.
	for _, r := range records {
		if row, _ := l.registry.Memories().Row(r.ID); saving[r.Pool] && r.Home != "" && !r.Local() && !row.Exists() {
			nodes[r.Owner.Node]++
		}
	}
	return nodes
}

package fsm

import (
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// clusterLevel is the lowest level at which a snapshot has the cluster's id.
const clusterLevel = 2

// beginAnew turns s into the state of a new cluster without nodes.
func (s *state) beginAnew(cluster string, generation uint64) {
	s.generation = generation
	s.cluster = cluster
	s.raised = max(s.raised, clusterLevel)
	s.index = max(s.index, 1)
	s.nodes = map[string]*Member{}
	s.processes = map[driver.WorkerID]*driver.ProcessRecord{}
	s.origins = origins{}
	s.offers, s.toolSets = map[string]*offer{}, map[Sum]*toolSet{}
	s.tokens = map[Sum]*Token{} // they're older than a backup, and would be good for another day
	s.records.Move(replicated.Tokens, replicated.SuspendedTokens)
	for name, row := range s.sessions {
		homeless := *row
		homeless.Owner, homeless.Home = Owner{}, ""
		homeless.Memory = tables.MemoryFromBackup(tables.MemoryOrZero(row.Memory), checkpoint.Record{})
		s.sessions[name] = &homeless
	}
}

// keepOnly records all other nodes as having left, and gives their ids.
func (s *state) keepOnly(node, cluster string, generation uint64) (gone []string) {
	s.generation = max(s.generation+1, generation)
	s.cluster = cluster
	s.raised = max(s.raised, clusterLevel)
	s.noteLostWrites() // the majority may have acknowledged writes that this node never got
	for id, row := range s.nodes {
		if id == node {
			continue
		}
		left := *row
		left.Status = StatusLeft
		s.nodes[id] = &left
		s.withdrawOffer(id)
		gone = append(gone, id)
	}
	slices.Sort(gone)
	return gone
}

package fsm

import (
	"time"

	"pgregory.net/rapid"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
	"github.com/snakepit-go/snakepit/internal/checkpoint/recordwire"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// What the model says of the memory of sessions, and of copies.

func drawMemoryCommand(rt *rapid.T, m *registryModel, id driver.SessionID) *snakepitv1.RegistryCommand {
	seldom := rapid.SampledFrom([]uint8{0, 0, 0, 0, 1})
	epoch := m.sessions[id].Epoch + uint64(seldom.Draw(rt, "stale epoch"))
	has := tables.MemoryOrZero(m.memories[id])
	has.Manifest[0] += seldom.Draw(rt, "stale manifest")
	nodes := rapid.SliceOfN(rapid.SampledFrom([]string{"n1", "n2"}), 0, 2).Draw(rt, "nodes")
	switch rapid.IntRange(0, 5).Draw(rt, "memory verb") {
	case 5:
		return tables.SetSessionPool(id, epoch, rapid.SampledFrom([]string{"ml", "canary"}).Draw(rt, "pool"))
	case 0:
		return tables.SetMemoryNodes(id, has.Manifest, nodes)
	case 1:
		to := driver.SessionID(rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(rt, "to"))
		return tables.OpenCopy(id, epoch, to, rapid.IntRange(2, 4).Draw(rt, "limit"), time.Unix(1, 0))
	case 2:
		from := has.Version()
		from.Patch += uint64(seldom.Draw(rt, "stale patch"))
		change := checkpointtest.Appending(0, rapid.SampledFrom([]string{"x", "y"}).Draw(rt, "text"))
		return tables.PatchMemory(id, epoch, from, change, checkpoint.Record{Number: has.Number + rapid.Uint64Range(0, 3).Draw(rt, "step")})
	}
	return tables.SetMemory(id, epoch, has.Manifest, checkpoint.Record{
		Number: has.Number + rapid.Uint64Range(0, 3).Draw(rt, "step"), Manifest: checkpoint.Hash{rapid.ByteRange(0, 2).Draw(rt, "manifest")},
		Nodes: nodes, Worker: "w1", Stay: 7, Asleep: rapid.Bool().Draw(rt, "asleep"), Lost: rapid.Uint64Range(0, 1).Draw(rt, "lost"),
	})
}

// missing is the reason why a session isn't found. It's empty for an open session.
func (m *registryModel) missing(id driver.SessionID) errdefs.Reason {
	switch _, known := m.sessions[id]; {
	case known:
		return ""
	case m.expired[id]:
		return errdefs.SessionExpired
	}
	return errdefs.SessionNotFound
}

func (m *registryModel) setMemory(rt *rapid.T, c *snakepitv1.SetMemory) errdefs.Reason {
	id := driver.SessionID(c.GetId())
	has, from := tables.MemoryOrZero(m.memories[id]), hashOf(c.GetFromManifest())
	next, err := recordwire.Decode(c.GetMemory())
	switch {
	case err != nil:
		rt.Fatal(err)
	case m.missing(id) != "":
		return m.missing(id)
	case m.sessions[id].Epoch != c.GetEpoch():
		return errdefs.Fenced
	case has.Manifest != from, has.Number >= next.Number:
		return errdefs.Conflict
	case next.Manifest == from:
		next.Nodes = has.Nodes
	}
	m.memories[id] = &next
	return ""
}

// patchMemory knows only changes that copy nothing, and so replace the patch.
func (m *registryModel) patchMemory(rt *rapid.T, c *snakepitv1.PatchMemory) errdefs.Reason {
	id := driver.SessionID(c.GetId())
	has := tables.MemoryOrZero(m.memories[id])
	next, err := recordwire.Decode(c.GetMemory())
	switch {
	case err != nil:
		rt.Fatal(err)
	case m.missing(id) != "":
		return m.missing(id)
	case m.sessions[id].Epoch != c.GetEpoch():
		return errdefs.Fenced
	case has.Manifest != hashOf(c.GetFromManifest()), has.Patch.Digest() != c.GetFromPatch():
		return errdefs.Conflict
	case has.Manifest.IsZero():
		return errdefs.InvalidArguments
	case has.Number >= next.Number:
		return errdefs.Conflict
	}
	next.Manifest, next.Nodes, next.Patch = has.Manifest, has.Nodes, checkpoint.Patch(c.GetChange())
	m.memories[id] = &next
	return ""
}

func (m *registryModel) setNodes(c *snakepitv1.SetMemoryNodes) errdefs.Reason {
	id := driver.SessionID(c.GetId())
	switch {
	case m.missing(id) != "":
		return m.missing(id)
	case len(c.GetManifest()) == 0:
		return errdefs.InvalidArguments
	case tables.MemoryOrZero(m.memories[id]).Manifest != hashOf(c.GetManifest()):
		return errdefs.Conflict
	}
	m.memories[id].Nodes = c.GetNodes()
	return ""
}

func (m *registryModel) openCopy(c *snakepitv1.OpenCopy, epoch uint64) errdefs.Reason {
	from, to := driver.SessionID(c.GetSource()), driver.SessionID(c.GetId())
	s := m.sessions[from]
	switch {
	case m.missing(from) != "":
		return m.missing(from)
	case s.Epoch != c.GetSourceEpoch():
		return errdefs.Fenced
	case m.missing(to) == "":
		return errdefs.Exists
	case uint64(len(m.sessions)) >= c.GetLimit():
		return errdefs.SessionQuota
	}
	s.ID, s.Home, s.Epoch = to, "", epoch
	m.sessions[to], m.owners[to], m.values[to] = s, m.owners[from], map[string]Value{}
	for key, v := range m.values[from] {
		m.values[to][key] = Value{Bytes: v.Bytes, Version: epoch}
	}
	if r := m.memories[from]; r != nil {
		m.memories[to] = &checkpoint.Record{Number: 1, Manifest: r.Manifest, Patch: r.Patch, Nodes: r.Nodes, Asleep: true, Lost: r.Lost, LostUnknown: r.LostUnknown}
	}
	delete(m.expired, to)
	return ""
}

func (m *registryModel) setSessionPool(c *snakepitv1.SetSessionPool, epoch uint64) errdefs.Reason {
	id := driver.SessionID(c.GetId())
	s := m.sessions[id]
	switch {
	case m.missing(id) != "":
		return m.missing(id)
	case s.Epoch != c.GetEpoch():
		return errdefs.Fenced
	}
	s = s.MovedTo(c.GetPool())
	s.Epoch = epoch
	m.sessions[id] = s
	return ""
}

func (m *registryModel) raiseGeneration(c *snakepitv1.RaiseGeneration) {
	if c.GetGeneration() > m.generation && !c.GetLogIsWhole() {
		for _, r := range m.memories {
			r.LostUnknown = true
		}
	}
	m.generation = max(m.generation, c.GetGeneration())
}

func hashOf(b []byte) (h checkpoint.Hash) {
	copy(h[:], b)
	return h
}

package fsm

import (
	"maps"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func (s *state) claimProcess(c *snakepitv1.ClaimProcess, epoch uint64) Outcome {
	p := processFromWire(c.GetProcess())
	if _, known := s.processes[p.Worker]; !known && len(s.processes) >= maxProcesses {
		return refused(errdefs.New(errdefs.QueueFull, "there are %d records of processes already", maxProcesses))
	}
	p.Epoch = epoch
	s.processes[p.Worker] = &p
	return Outcome{Process: &p}
}

// unverified reports whether the incarnation that claimed a process is gone. Only a node on
// the same machine can know what became of that process.
func (s *state) unverified(p *driver.ProcessRecord) bool {
	return p.Owner.Node != "" && !s.serves(p.Owner.Node, p.Owner.Incarnation)
}

// forgetProcesses erases the records of a node that is erased itself.
func (s *state) forgetProcesses(node string) {
	maps.DeleteFunc(s.processes, func(_ driver.WorkerID, p *driver.ProcessRecord) bool { return p.Owner.Node == node })
}

func (s *state) releaseProcess(c *snakepitv1.ReleaseProcess) Outcome {
	delete(s.processes, driver.WorkerID(c.GetWorker()))
	return Outcome{}
}

// Unverified lists the processes on a machine whose owner is gone, in no order.
func (m *Machine) Unverified(on driver.MachineID) (all []driver.ProcessRecord) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, p := range m.state.processes {
		if p.Machine.Same(on) && m.state.unverified(p) {
			record := *p
			record.Unverified = true
			all = append(all, record)
		}
	}
	return all
}

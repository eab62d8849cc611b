package pool

import "github.com/snakepit-go/snakepit/internal/driver"

// WithdrawFrozen keeps calls away from the workers that the end of the lease has frozen. These
// workers keep what they hold in memory, and ReturnFrozen puts them back.
func (p *Pool) WithdrawFrozen() {
	for m, worker := range p.workersInService() {
		if worker.Frozen() {
			p.setFrozen(m, withdrawn)
		}
	}
}

// ReturnFrozen gives the workers that WithdrawFrozen has withdrawn to the calls that wait.
func (p *Pool) ReturnFrozen() {
	for m := range p.workersInService() {
		p.setFrozen(m, returned)
	}
}

func (p *Pool) workersInService() map[*Member]driver.Worker {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := make(map[*Member]driver.Worker, len(p.serving))
	for _, m := range p.serving {
		if worker := m.started(); worker != nil {
			all[m] = worker
		}
	}
	return all
}

// The values for the parameter frozen of setFrozen.
const (
	withdrawn = true
	returned  = false
)

func (p *Pool) setFrozen(m *Member, frozen bool) {
	var out replies
	p.mu.Lock()
	if m.frozen != frozen && !m.retiring {
		m.frozen = frozen
		p.grantWaiting(m, &out)
	}
	p.mu.Unlock()
	out.send()
}

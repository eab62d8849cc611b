package pool

import "strings"

// Linger names the claimed workers whose sessions would be asleep by now, but for variables that can't be saved. They
// count against no bound of SessionWorkers until the next call of Linger. It returns those whose sessions must sleep
// so that each bound has room for a further session. It picks them in the order of members.
func (p *Pool) Linger(members []*Member) (inTheWay map[*Member]bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.members {
		if m.claim != nil {
			m.claim.lingers = false
		}
	}
	if len(members) == 0 {
		return nil
	}
	all, byCaller := 0, map[string]int{}
	for c := range p.claimsInUse() {
		all++
		byCaller[c.payer()]++
	}
	inTheWay = map[*Member]bool{}
	most := p.Config().SessionWorkers
	for _, m := range members {
		if m.claim == nil {
			continue
		}
		m.claim.lingers = true
		if caller := m.claim.payer(); all >= most.Max || (caller != "" && byCaller[caller] >= most.MaxPerCaller) {
			inTheWay[m] = true
			all--
			byCaller[caller]--
		}
	}
	return inTheWay
}

// payer returns the caller that the claim counts against; empty: nobody.
func (c *claim) payer() string {
	if token, _, ok := strings.Cut(string(c.session), "/"); ok && c.caller == "" {
		return token
	}
	return c.caller
}

package rpc

import "testing"

func TestTicketAdmitsOneConnectionUntilItIsWithdrawn(t *testing.T) {
	t.Parallel()
	var all tickets
	c := &clientConn{}
	ticket, arrived := all.issue()
	if all.redeem(make([]byte, len(ticket)), c) {
		t.Error("an unknown ticket is taken")
	}
	if !all.redeem(ticket, c) || <-arrived != c || all.redeem(ticket, c) {
		t.Error("want the ticket to admit exactly one connection")
	}
	ticket, _ = all.issue()
	all.redeem(ticket, nil)
	if all.redeem(ticket, c) || all.count() != 0 {
		t.Error("a withdrawn ticket is taken")
	}
}

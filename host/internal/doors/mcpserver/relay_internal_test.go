package mcpserver

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/access"
)

func TestOnlyOperatorsReadTheLogUnlessTheKnobSaysAll(t *testing.T) {
	t.Parallel()
	caller, operator := access.NewPrincipal(access.Token{Role: access.Call}), access.NewPrincipal(access.Token{Role: access.Operate})
	for knob, want := range map[string][3]bool{"none": {}, "operators": {false, true, true}, "all": {true, true, true}} {
		if got := [3]bool{readsLog(knob, caller), readsLog(knob, operator), readsLog(knob, access.Trusted())}; got != want {
			t.Errorf("%s: a caller, an operator and stdio read it: %v", knob, got)
		}
	}
}

package toolhints_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/toolhints"
)

func TestOnlyTheHostsOwnFormIsNamedForAConnection(t *testing.T) {
	t.Parallel()
	forModel, forConnection := toolhints.NameForModel("seed"), toolhints.NameForConnection([]byte("abc"))
	if forConnection != "mcp-ba7816bf8f01cfea414140de5d" || !toolhints.IsNamedForModel("mcp-aaaaaaaaaaaaaaaaaaaa3denzg") {
		t.Errorf("the forms have changed: %s, %s", forModel, forConnection)
	}
	name := forConnection
	for _, own := range []string{name, "ann/" + name} {
		if !toolhints.IsNamedForConnection(own) {
			t.Errorf("%s counts as a user's name", own)
		}
	}
	upper := "mcp-" + strings.ToUpper(name[4:])
	for _, other := range []string{forModel, name + "0", name + "00", name + "xx", name[:len(name)-1], name[4:], "my-" + name, name + "/1", upper} {
		if toolhints.IsNamedForConnection(other) {
			t.Errorf("%s counts as a connection's name", other)
		}
	}
	for _, other := range []string{"", "mcp-", "mcp-6f1c2b0e8d4a4f7b9c3e5a7d1b2f4c68", "mcp-01ARZ3NDEKTSV4RRFFQ69G5FAV", "mcp-abcdefghijklmnopqrstuvwxyz"} {
		if toolhints.IsNamedForConnection(other) {
			t.Errorf("%s counts as the host's name", other)
		}
	}
}

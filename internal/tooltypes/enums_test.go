package tooltypes_test

import (
	"fmt"
	"testing"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

func TestRenumberedMembersDoNotFit(t *testing.T) {
	t.Parallel()
	const types = `{"args":{"kind":"struct"},"result":{"kind":"enum","name":"Level","of":[{"kind":"int"}],"members":[{"name":%q,"value":"1"},{"name":%q,"value":"2"}]}}`
	bare, err := tooltypes.Bare(tooltypes.Source{Types: fmt.Sprintf(types, "LOW", "HIGH")})
	got := tooltypes.Misfits(tooltypes.Source{Types: bare}, tooltypes.Source{Types: fmt.Sprintf(types, "HIGH", "LOW")})
	if err != nil || len(got) != 2 {
		t.Errorf("got %q, %v", got, err)
	}
}

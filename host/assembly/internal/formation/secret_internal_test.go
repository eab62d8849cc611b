package formation

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestProofHoldsOnlyForItsSecretAndItsConnection(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("0123456789abcdef"), 0o600); err != nil {
		t.Fatal(err)
	}
	n, err := New(Config{
		ID: "id", Name: "n", Listen: "127.0.0.1:0", SecretFile: file, Dir: t.TempDir(), TLSDir: t.TempDir(),
		Registry: func() *cluster.Node { return nil }, Logger: hclog.NewNullLogger(),
	})
	if err != nil {
		t.Fatal(err)
	}
	address, closePort, err := n.openProvisionalPort(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer closePort()
	if r, err := greet(t.Context(), key("wrong"), address, ""); !errors.Is(err, errWrongSecret) || r.GetNode().GetId() != "" || r.GetProof() != nil {
		t.Errorf("a greeting with a wrong secret: %v, %v", r, err)
	}
	if r, err := askAdmission(t.Context(), key("wrong"), address, &profile{}); !errors.Is(err, errWrongSecret) || r.String() != "" {
		t.Errorf("an admission with a wrong secret: %v, %v", r, err)
	}
	var first []byte
	for _, want := range []error{nil, errWrongSecret} {
		err := call(t.Context(), n.secret.derived, address, func(c snakepitv1.FormationClient, proof []byte) ([]byte, error) {
			if first == nil {
				first = bytes.Clone(proof)
			}
			r, err := c.Greet(t.Context(), &snakepitv1.GreetRequest{Proof: first})
			return r.GetProof(), err
		})
		if !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}

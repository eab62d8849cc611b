package formation

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/tls"
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/internal/joining"
)

// stretching is the number of PBKDF2's rounds. It makes each guess dear for a server that has seen a
// proof, since an address of join has led to it.
const stretching = 100_000

// The purposes for which a key signs. A proof of one side is of no use for the other side.
const (
	forRequest  = "request"
	forResponse = "response"
	forToken    = "token"
)

// secretFile is the file with the cluster's secret. It's read for each use, so a new secret holds at once.
type secretFile struct {
	path string

	mu      sync.Mutex // guards all below
	secret  []byte
	derived key
}

// key returns the key of the secret that the file has now.
func (f *secretFile) key() (key, error) {
	secret, err := joining.ReadSecret(f.path)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if bytes.Equal(secret, f.secret) {
		return f.derived, nil
	}
	derived, err := pbkdf2.Key(sha256.New, string(secret), []byte("snakepit cluster secret"), stretching, sha256.Size)
	if err != nil {
		return nil, err
	}
	f.secret, f.derived = secret, derived
	return derived, nil
}

// key is derived from a secret.
type key []byte

func (k key) sign(purpose string, data []byte) []byte {
	mac := hmac.New(sha256.New, k)
	mac.Write(slices.Concat([]byte(purpose), []byte{0}, data))
	return mac.Sum(nil)
}

// proofs show that the two ends of one TLS connection have the secret. They are valid on no other
// connection, so they can be neither replayed nor relayed.
type proofs struct{ request, response []byte }

func (k key) proofs(state tls.ConnectionState) (proofs, error) {
	binding, err := state.ExportKeyingMaterial("EXPORTER-snakepit-formation", nil, sha256.Size)
	if err != nil {
		return proofs{}, err
	}
	return proofs{request: k.sign(forRequest, binding), response: k.sign(forResponse, binding)}, nil
}

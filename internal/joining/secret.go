package joining

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	minSecret   = 16       // bytes
	minDistinct = 6        // different bytes
	maxSecret   = 64 << 10 // bytes
)

// ReadSecret returns the secret in a file. Errors: invalid_config for a file that can't be read, and for a weak secret.
func ReadSecret(path string) ([]byte, error) {
	secret, err := readSecret(path)
	if err != nil {
		e := errdefs.Wrap(errdefs.InvalidConfig, err, "cluster_secret_file %s", path)
		e.Hint = "give all nodes a file with the same random secret, such as the output of `openssl rand -hex 32`"
		return nil, e
	}
	return secret, nil
}

// readSecret reads a text without its white space and its mark of an encoding, and random bytes as they
// are. Any owner and mode will do, since Kubernetes and Docker mount secrets readable for all.
func readSecret(path string) ([]byte, error) {
	st, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !st.Mode().IsRegular() || st.Size() > maxSecret {
		return nil, errors.New("it isn't a regular file of at most 64 KiB")
	}
	secret, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if text, err := userfile.Verbatim(secret); err == nil {
		secret = bytes.Join(bytes.Fields(text), nil)
	}
	if len(secret) < minSecret {
		return nil, fmt.Errorf("the secret is too short: it has %d bytes, and needs %d", len(secret), minSecret)
	}
	if distinct := len(slices.Compact(slices.Sorted(slices.Values(secret)))); distinct < minDistinct {
		return nil, fmt.Errorf("the secret is too easy to guess: it has only %d different characters", distinct)
	}
	return secret, nil
}

//go:build !unix

package sandbox

import "errors"

func targetOf(string) (string, error) { return "", errors.ErrUnsupported }

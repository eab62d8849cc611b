//go:build !unix

package sandbox

import "errors"

func targetOf(string) (target, error) { return target{}, errors.ErrUnsupported }

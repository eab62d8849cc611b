//go:build !linux

package main

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/internal/loadgen"
)

func repeatExchanges(context.Context, []exchange, time.Duration) (loadgen.Result, error) {
	return loadgen.Result{}, errors.ErrUnsupported
}

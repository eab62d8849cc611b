//go:build unix

package main

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/plugin/lane/lanetest"
)

func TestExampleWorkerConformsOverASocket(t *testing.T) {
	slow.Test(t)
	p := startProcess(t, 4)
	lanetest.Run(t, lanetest.Peer{Dial: p.local, Slots: 4})
}

func TestExampleWorkerConformsOverGRPC(t *testing.T) {
	slow.Test(t)
	p := startProcess(t, 4)
	lanetest.Run(t, lanetest.Peer{Dial: p.grpc, Slots: 4})
}

func TestExampleWorkerWithOneSlotConformsOverASocket(t *testing.T) {
	slow.Test(t)
	p := startProcess(t, 1)
	lanetest.Run(t, lanetest.Peer{Dial: p.local, Slots: 1})
}

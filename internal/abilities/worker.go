package abilities

import "github.com/snakepit-go/snakepit/host/driver"

// Recaller is a worker that knows which of its calls have begun, even while it answers nothing.
type Recaller interface {
	// Recall ends the calls that haven't begun with driver.ErrRevoked. They never run on this worker.
	Recall()
	// RunsWantedCall reports whether a call has begun, is still open, and isn't cancelled.
	RunsWantedCall() bool
}

// WaitingRun can tell that its worker hasn't begun it.
type WaitingRun interface{ IsWaiting() bool }

// Worker is what a worker can do for its pool.
type Worker struct {
	Devices  driver.DeviceHolder
	Freezer  driver.Freezer
	Keeper   driver.Keeper
	Killer   driver.Killer
	Leaver   driver.Leaver
	Pinner   driver.Pinner
	Prober   driver.Prober
	Recaller Recaller
	Revoker  driver.Revoker
	Weigher  driver.Weigher
}

// OfWorker asks a worker.
func OfWorker(w driver.Worker) *Worker {
	var can Worker
	can.Devices, _ = w.(driver.DeviceHolder)
	can.Freezer, _ = w.(driver.Freezer)
	can.Keeper, _ = w.(driver.Keeper)
	can.Killer, _ = w.(driver.Killer)
	can.Leaver, _ = w.(driver.Leaver)
	can.Pinner, _ = w.(driver.Pinner)
	can.Prober, _ = w.(driver.Prober)
	can.Recaller, _ = w.(Recaller)
	can.Revoker, _ = w.(driver.Revoker)
	can.Weigher, _ = w.(driver.Weigher)
	return &can
}

// WorkerTools is a pool's server of host tools that judges a worker by the configuration with which that began.
type WorkerTools[Config any] interface {
	ForWorker(began Config) driver.ToolServer
}

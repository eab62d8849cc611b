package cli

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// Main runs the program: it takes over the process's arguments, streams, signals and garbage
// collector. It returns the exit code.
func Main() int {
	if isInit() {
		return runAsInit()
	}
	return start()
}

// start runs the program under the process's own streams and signals.
func start() int {
	ctx, cancel := context.WithCancel(context.Background())
	p := newProgram(os.Stdin, os.Stdout, os.Stderr)
	force := make(chan struct{})
	p.force = force

	upgrades := make(chan struct{})
	p.upgrades = upgrades

	stop := make(chan os.Signal, 2)
	signal.Notify(stop, os.Interrupt, syscall.SIGTERM)
	// A reader that goes away shows as a failed write, so that workers are stopped
	// before the program ends. Nobody reads this channel.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)

	hup := newHangups(stop)
	defer hup.terminal.close()
	p.hangups = hup.notify

	var wg sync.WaitGroup
	ended := make(chan struct{})
	wg.Go(func() { relay(stop, ended, cancel, force) })
	wg.Go(func() { hup.run(ended) })
	wg.Go(func() { keepHeadroom(ctx) })
	usr2 := make(chan os.Signal, 1)
	notifyUpgrade(usr2)
	wg.Go(func() { relayUpgrades(usr2, ended, upgrades) })

	code := p.run(ctx, os.Args[1:])
	cancel()
	close(ended)
	wg.Wait()
	return code
}

// relay calls cancel at the first signal, and closes force at the second signal.
func relay(stop <-chan os.Signal, ended <-chan struct{}, cancel context.CancelFunc, force chan<- struct{}) {
	for _, act := range []func(){cancel, func() { close(force) }} {
		select {
		case <-stop:
			act()
		case <-ended:
			return
		}
	}
	<-ended
}

// relayUpgrades passes on requests for an upgrade.
func relayUpgrades(usr2 <-chan os.Signal, ended <-chan struct{}, upgrades chan<- struct{}) {
	for {
		select {
		case <-usr2:
			select {
			case upgrades <- struct{}{}:
			case <-ended:
				return
			}
		case <-ended:
			return
		}
	}
}

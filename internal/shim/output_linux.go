package shim

import (
	"os"
	"time"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// readSize is how much of a worker's output is read at once.
const readSize = 16 << 10

// read copies a pipe to the log file and to the host, until the pipe ends or its deadline
// passes. A worker that prints faster than its host logs waits, but not for a host that is stuck.
func (c *child) read(stream byte, pipe *os.File, log *LogFile) {
	buf := make([]byte, readSize)
	for {
		n, err := pipe.Read(buf)
		c.forwardOutput(stream, buf[:n], log)
		if err != nil {
			break
		}
	}
	proc.ReadRest(pipe, buf, func(data []byte) { c.forwardOutput(stream, data, log) })
	log.Close()
	_ = pipe.Close() // only read
	c.shim.tasks <- c.pipeEnded
}

func (c *child) forwardOutput(stream byte, data []byte, log *LogFile) {
	if len(data) == 0 {
		return
	}
	c.logWritesBegun.Add(1)
	if err := log.Write(data); err != nil {
		_ = logError(err)
	}
	c.logWritesEnded.Add(1)
	c.sendOutput(stream, data)
}

// sendOutput sends the host what the worker printed.
func (c *child) sendOutput(stream byte, data []byte) {
	l := c.shim.outputHost.Load()
	if l == nil {
		return
	}
	frame, err := outputFrame(stream, c.id, data)
	if err != nil {
		return
	}
	if !c.flow.reserve(len(data)) {
		c.flow.drop(len(data))
		return
	}
	c.reportDropped(l)
	if !c.queueOutput(l, frame) {
		c.flow.drop(len(data))
	}
}

// queueOutput queues a frame of output. It returns false if the host doesn't read.
func (c *child) queueOutput(l *link, frame []byte) bool {
	if l.sendOutput(frame) {
		return true
	}
	if !c.flow.waits() {
		return false
	}
	timeout := time.After(outputPatience)
	for l.awaitRoom(timeout) {
		if l.sendOutput(frame) {
			return true
		}
	}
	c.flow.giveUp()
	return false
}

// reportDropped tells the host how much output it didn't get.
func (c *child) reportDropped(l *link) {
	if n := c.flow.takeDropped(); n > 0 {
		l.send(kindEvent, &event{Event: eventDropped, Worker: c.id, Bytes: n})
	}
}

package callids

import (
	"bytes"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/replicated"
)

// Passed is what the next host gets of the jobs in an upgrade. The HTTP port waits while it's encoded and
// decoded, so each step copies the jobs' arguments only once.
type Passed struct {
	Jobs []QueuedJob
	// Delivered are the kept results that may give way to others.
	Delivered []replicated.ClaimKey
}

// Encode returns the bytes for [DecodePassed].
func (p Passed) Encode() []byte {
	const jobCost = 2 << 10 // about what a job has beside its arguments
	size := 0
	for _, job := range p.Jobs {
		size += jobCost + job.Request.PayloadSize()
	}
	data := bytes.NewBuffer(make([]byte, 0, size))
	_ = msgpack.NewEncoder(data).Encode(p) // Every field has an encoding.
	return data.Bytes()
}

// DecodePassed returns the zero Passed with an error. It trusts the lengths in data, which the last host wrote.
func DecodePassed(data []byte) (Passed, error) {
	var p Passed
	decoder := msgpack.NewDecoder(bytes.NewReader(data))
	const allocatesAtOnce = true
	decoder.DisableAllocLimit(allocatesAtOnce)
	if err := decoder.Decode(&p); err != nil {
		return Passed{}, err
	}
	return p, nil
}

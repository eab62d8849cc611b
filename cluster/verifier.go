package cluster

import "context"

// verifier asks Raft whether this node leads. Callers that come during a question share the next
// question, so that every question begins after its callers came.
type verifier struct {
	verify func(context.Context) error // blocks until a majority has answered, or can't
	asking chan chan error
}

func newVerifier(verify func(context.Context) error) *verifier {
	return &verifier{verify: verify, asking: make(chan chan error, 256)}
}

// leads fails unless this node leads at some moment after the call. Raft counts an answer to an
// earlier heartbeat that was still on its way, also an answer that waited in the socket of a process
// that was stopped. A lease has a grace that covers that delay. A read has no such grace.
func (v *verifier) leads(ctx context.Context) error {
	answer := make(chan error, 1)
	select {
	case v.asking <- answer:
	case <-ctx.Done():
		return notWrittenError(ctx)
	}
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return notWrittenError(ctx)
	}
}

func (v *verifier) run(ctx context.Context) {
	for {
		select {
		case first := <-v.asking:
			all := append(v.waiting(), first)
			err := v.verify(ctx)
			for _, answer := range all {
				answer <- err
			}
		case <-ctx.Done():
			return
		}
	}
}

func (v *verifier) waiting() []chan error {
	var all []chan error
	for {
		select {
		case more := <-v.asking:
			all = append(all, more)
		default:
			return all
		}
	}
}

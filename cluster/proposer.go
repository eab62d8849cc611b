package cluster

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// holdWait is how long a write may wait for a leader, on a fast network.
	holdWait = 2 * time.Second
	// retryWait is the pause before an entry is proposed again.
	retryWait = 20 * time.Millisecond
)

// proposer turns commands into entries of the log. It has one entry under way at a time.
// The commands that come meanwhile share the next entry and its fsync. Raft's own group
// commit saves fsyncs too, but each entry costs a key in bolt and a decode.
type proposer struct {
	// apply proposes an entry and blocks until it's applied, or can't be. It gives the
	// entry's index.
	apply func(data []byte) ([]fsm.Outcome, uint64, error)
	// admit may refuse a command. It's asked when the command comes, and again before the command goes into an entry,
	// since the entries before it may have filled the disk.
	admit  func(*snakepitv1.RegistryCommand) error
	origin string
	ended  func() error  // why nothing is proposed any more
	hold   time.Duration // how long a write may wait for a leader
	// groupWait bounds awaitCompany. It's zero on a sole node, whose rounds are too short to wait for.
	groupWait time.Duration

	waiting chan *proposal
	stopped chan struct{} // closed when run has returned
	applied atomic.Uint64 // entries

	// Only run uses what follows.
	held     []*proposal   // left over, in order of arrival
	next     uint64        // the number of the next command
	expected int           // how many commands were under way at the end of the last round
	round    time.Duration // how long that round took
}

// proposal is one command on its way.
type proposal struct {
	command *snakepitv1.RegistryCommand
	subject string
	size    int
	alone   bool        // takes an entry to itself
	taken   atomic.Bool // set by the proposer, or by a caller that gives up; only the first of the two succeeds
	answer  chan answer // capacity 1, so that the proposer never blocks
}

type answer struct {
	outcome fsm.Outcome
	err     error
}

func newProposer(apply func([]byte) ([]fsm.Outcome, uint64, error), admit func(*snakepitv1.RegistryCommand) error, ended func() error) *proposer {
	return &proposer{
		apply: apply, admit: admit, origin: newUUID(), ended: ended, hold: holdWait, next: 1,
		waiting: make(chan *proposal, fsm.MaxCommands), stopped: make(chan struct{}),
	}
}

// propose has a command run, and blocks until the command has run, or ctx ends. When ctx ends, the
// error says whether the command may still be run.
func (p *proposer) propose(ctx context.Context, c *snakepitv1.RegistryCommand) (fsm.Outcome, error) {
	if err := p.admit(c); err != nil {
		return fsm.Outcome{}, err
	}
	mine := &proposal{
		command: c,
		subject: fsm.Subject(c),
		size:    proto.Size(c) + 16,
		alone:   fsm.TakesOwnEntry(c),
		answer:  make(chan answer, 1),
	}
	if mine.size > fsm.MaxEntry/2 {
		return fsm.Outcome{}, errdefs.New(errdefs.PayloadTooLarge, "a change of %d bytes, where the registry takes %d", mine.size, fsm.MaxEntry/2)
	}
	select {
	case p.waiting <- mine:
	case <-ctx.Done():
		return fsm.Outcome{}, notWrittenError(ctx)
	case <-p.stopped:
		return fsm.Outcome{}, p.ended()
	}
	select {
	case a := <-mine.answer:
		return a.outcome, a.err
	case <-ctx.Done():
		withdrawn := mine.taken.CompareAndSwap(false, true)
		if withdrawn {
			return fsm.Outcome{}, notWrittenError(ctx)
		}
		return fsm.Outcome{}, underWayError(ctx)
	case <-p.stopped:
		return mine.lateAnswer(p)
	}
}

// do is propose, except that the refusal of a command is an error too.
func (p *proposer) do(ctx context.Context, c *snakepitv1.RegistryCommand) (fsm.Outcome, error) {
	o, err := p.propose(ctx, c)
	if err == nil && o.Err != nil {
		err = o.Err
	}
	return o, err
}

// lateAnswer is for a proposal that may have got its answer just before the proposer ended.
func (m *proposal) lateAnswer(p *proposer) (fsm.Outcome, error) {
	select {
	case a := <-m.answer:
		return a.outcome, a.err
	default:
		return fsm.Outcome{}, p.ended()
	}
}

// underWayError returns the error for a context that ended while its write was under way.
func underWayError(ctx context.Context) error {
	return errdefs.Wrap(errdefs.ReasonOf(ctx.Err()), ctx.Err(), "the registry's write is under way, and may succeed yet")
}

// notWrittenError returns the error for a context that ended before anything was written.
func notWrittenError(ctx context.Context) error {
	return errdefs.Wrap(errdefs.ReasonOf(ctx.Err()), ctx.Err(), "nothing was written to the registry")
}

// run proposes entries until ending is closed. It finishes the entry that is under way
// then.
func (p *proposer) run(ending <-chan struct{}) {
	defer close(p.stopped)
	for {
		select {
		case <-ending:
			return
		default:
		}
		batch := slices.DeleteFunc(p.collect(ending), p.refuses)
		if len(batch) > 0 {
			p.commit(batch, ending)
		}
	}
}

// collect blocks until there is a command, and takes the commands that wait with it.
func (p *proposer) collect(ending <-chan struct{}) []*proposal {
	if len(p.held) == 0 {
		select {
		case first := <-p.waiting:
			p.held = append(p.held, first)
		case <-ending:
			return nil
		}
	}
	p.awaitCompany()
	for len(p.held) < 2*fsm.MaxCommands {
		select {
		case more := <-p.waiting:
			p.held = append(p.held, more)
			continue
		default:
		}
		break
	}
	return p.nextBatch()
}

// awaitCompany waits until as many commands are held as were under way at the end of the last round.
// Callers that write again at once then share an entry, instead of taking turns with two rounds for each
// write. It waits no longer than a round, which is what a command loses behind an entry under way.
func (p *proposer) awaitCompany() {
	wait := min(p.round, p.groupWait)
	if len(p.held) >= p.expected || wait == 0 {
		return
	}
	over := time.NewTimer(wait)
	defer over.Stop()
	for len(p.held) < p.expected {
		select {
		case more := <-p.waiting:
			p.held = append(p.held, more)
		case <-over.C:
			return
		}
	}
}

// nextBatch takes what fits into one entry from the commands held. Of several commands
// about one thing only the first goes into it.
func (p *proposer) nextBatch() []*proposal {
	var batch, rest []*proposal
	about := map[string]bool{}
	size, full := 0, false
	for _, m := range p.held {
		needsOwnEntry := len(batch) > 0 && m.alone
		noRoom := full || len(batch) == fsm.MaxCommands || size+m.size > fsm.MaxEntry-1024
		switch {
		case about[m.subject] || needsOwnEntry || noRoom:
			about[m.subject] = true // a later command about the same thing mustn't overtake it
			rest = append(rest, m)
		case m.taken.CompareAndSwap(false, true):
			about[m.subject] = true
			size += m.size
			batch = append(batch, m)
			full = m.alone
		}
	}
	p.held = rest
	return batch
}

// refuses answers a command that admit no longer accepts, and reports whether it did.
func (p *proposer) refuses(m *proposal) bool {
	err := p.admit(m.command)
	if err != nil {
		m.answer <- answer{err: err}
	}
	return err != nil
}

// commit gets one entry applied and answers its callers.
func (p *proposer) commit(batch []*proposal, ending <-chan struct{}) {
	commands := make([]*snakepitv1.RegistryCommand, 0, len(batch))
	answered := p.next
	for _, m := range batch {
		m.command.Number = p.next
		p.next++
		commands = append(commands, m.command)
	}
	data, err := fsm.EncodeEntry(p.origin, answered, commands)
	var outcomes []fsm.Outcome
	if err != nil {
		err = errdefs.Wrap(errdefs.InvalidArguments, err, "the registry can't write it down")
	} else {
		outcomes, err = p.applyWithRetry(data, ending)
	}
	p.expected = min(len(batch)+len(p.held)+len(p.waiting), fsm.MaxCommands)
	for i, m := range batch {
		a := answer{err: err}
		if err == nil {
			a.outcome = outcomes[i]
		}
		m.answer <- a
	}
}

// applyWithRetry proposes an entry until it's applied. Raft reports "leadership lost" for entries that
// may be in the log: proposing them again is safe, since each command is run once. It gives up when
// there was no leader for as long as p.hold.
func (p *proposer) applyWithRetry(data []byte, ending <-chan struct{}) ([]fsm.Outcome, error) {
	began := time.Now()
	end := began.Add(p.hold)
	mayHaveRun := false
	for {
		outcomes, index, err := p.apply(data)
		if err == nil {
			p.applied.Add(1)
			p.round = time.Since(began)
			for i := range outcomes {
				outcomes[i].Index = index
			}
			return outcomes, nil
		}
		lost := errors.Is(err, raft.ErrLeadershipLost)
		mayHaveRun = mayHaveRun || lost
		if !lost && !isNotAccepted(err) {
			return nil, p.finalError(err, mayHaveRun)
		}
		select {
		case <-ending:
			return nil, p.finalError(p.ended(), mayHaveRun)
		case <-time.After(retryWait):
		}
		if time.Now().After(end) {
			return nil, p.noQuorum(mayHaveRun)
		}
	}
}

// isNotAccepted reports whether an entry certainly isn't in the log, for lack of a leader.
func isNotAccepted(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrEnqueueTimeout) || errors.Is(err, raft.ErrLeadershipTransferInProgress)
}

// finalError is the callers' error when an entry isn't proposed again.
func (p *proposer) finalError(err error, mayHaveRun bool) error {
	if errors.Is(err, raft.ErrRaftShutdown) {
		err = p.ended()
	}
	if mayHaveRun {
		e := *errdefs.Of(err)
		e.Message += "; whether this write is there shows after the next start"
		return &e
	}
	return err
}

// noQuorum is the callers' error when there was no leader for too long.
func (p *proposer) noQuorum(mayHaveRun bool) error {
	if mayHaveRun {
		return errdefs.New(errdefs.OutcomeUnknown, "the registry lost its leader during the write, and has had none for %s", p.hold)
	}
	return errdefs.New(errdefs.NoQuorum, "the registry has had no leader for %s; nothing was written", p.hold)
}

package lane

import (
	"bytes"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/arena"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// trimAfter is for how long the arenas are unused, at least, before their memory goes back to
// the system. Making a page costs several times as much as copying it.
const trimAfter = 2 * time.Second

// loans are the host's side of a lane's two arenas.
type loans struct {
	arguments, results *arena.Arena
	used               chan struct{} // capacity 1: an arena was used
}

func newLoans(cfg Config) (*loans, []*os.File, error) {
	arguments, first, err := arena.New(cfg.ArenaSize)
	if err != nil {
		return nil, nil, err
	}
	results, second, err := arena.New(cfg.ArenaSize)
	if err != nil {
		arguments.Close()
		return nil, nil, errors.Join(err, first.Close())
	}
	return &loans{arguments, results, make(chan struct{}, 1)}, []*os.File{first, second}, nil
}

func (a *loans) close() {
	a.arguments.Close()
	a.results.Close()
}

// place moves a request's arguments into the arena. If it returns no loan, all arguments are in
// req.Payload afterwards, and travel over the carrier.
func (l *Lane) place(req *Request) *snakepitv1.Loan {
	size := req.size()
	large := l.loans != nil && size >= l.cfg.LoanThreshold
	if !large && len(req.MorePayload) == 0 {
		return nil
	}
	parts := append([][]byte{req.Payload}, req.MorePayload...)
	req.MorePayload = nil
	if large {
		defer signal(l.loans.used)
		if offset, ok := l.loans.arguments.Lend(parts...); ok {
			req.Payload = nil
			return &snakepitv1.Loan{Offset: uint64(offset), Length: uint64(size)} //nolint:gosec // not negative
		}
	}
	if len(parts) > 1 {
		req.Payload = bytes.Join(parts, nil)
	}
	return nil
}

// freeLoan takes back the arguments of a call that the worker reads no more.
func (l *Lane) freeLoan(c *outbound) {
	if c.loan != nil {
		l.loans.arguments.Free(int(c.loan.GetOffset())) //nolint:gosec // it was an int
		c.loan = nil
	}
}

// borrow handles an end frame whose result is a loan. It stores the result in the call, where onEnd
// finds it.
func (l *Lane) borrow(f *snakepitv1.Frame) error {
	loan := f.GetEnd().GetLoan()
	if l.loans == nil || f.GetMore() || len(f.GetEnd().GetPayload()) > 0 {
		return broken("the other side sent a shared memory reference where none is allowed")
	}
	if loan.GetLength() > uint64(l.own.MaxPayload) { //nolint:gosec // positive
		return broken("the other side sent %d bytes in shared memory, but the limit is %d", loan.GetLength(), l.own.MaxPayload)
	}
	defer signal(l.loans.used)
	if l.viewResult(f.GetCallId(), loan) {
		return nil
	}
	return l.copyResult(f.GetCallId(), loan)
}

func (l *Lane) copyResult(id uint64, loan *snakepitv1.Loan) error {
	result, err := l.loans.results.Read(loan.GetOffset(), loan.GetLength())
	if err != nil {
		return broken("the shared memory that the other side sent can't be read: %v", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.calls[id]
	if c == nil || !c.sent {
		return broken("the other side sent shared memory for call %d, which isn't open", id)
	}
	c.result, c.borrowed = result, true
	l.writer.returns = append(l.writer.returns, loan.GetOffset())
	return nil
}

// viewResult gives a call its result in place, if the call wants that, and reports whether it did.
func (l *Lane) viewResult(id uint64, loan *snakepitv1.Loan) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.calls[id]
	if c == nil || !c.sent || !c.inPlace || c.isCancelled() {
		return false
	}
	view, done, err := l.loans.results.View(loan.GetOffset(), loan.GetLength())
	if err != nil {
		return false
	}
	c.result, c.borrowed = view, true
	c.giveBack = sync.OnceFunc(func() {
		done()
		l.mu.Lock()
		l.writer.returns = append(l.writer.returns, loan.GetOffset())
		l.mu.Unlock()
		signal(l.loans.used)
		signal(l.wake)
	})
	return true
}

// composeReturns adds the loans that the worker may use again.
func (l *Lane) composeReturns() {
	w := &l.writer
	if len(w.returns) > 0 || w.arenasIdle {
		back := &snakepitv1.LoanReturn{Offsets: w.returns, Idle: w.arenasIdle}
		w.batch.control(0, &snakepitv1.Frame{Kind: &snakepitv1.Frame_LoanReturn{LoanReturn: back}})
		w.returns, w.arenasIdle = nil, false
	}
}

// trimArenas gives the memory of unused arenas back to the system, until the lane ends.
func (l *Lane) trimArenas() {
	for l.awaitSignal(l.loans.used) && l.pause(trimAfter) {
		if len(l.loans.used) > 0 {
			continue
		}
		if !l.loans.arguments.Trim() {
			signal(l.loans.used) // a call still runs
		}
		l.mu.Lock()
		l.writer.arenasIdle = true
		l.mu.Unlock()
		signal(l.wake)
	}
}

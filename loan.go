package snakepit

// Loan holds results that are read in place, in a worker's shared memory. The zero value holds
// none. It's for one goroutine at a time.
type Loan struct{ releases []func() }

// InPlace saves the copy of a large result: a []byte, or the Data of a values.Array, that is
// most of the result then lies in memory that the worker shares. It stays valid until
// loan.Release, also if the worker dies. Using it after that reads other results, or crashes the
// program.
//
// It has an effect on Call of an embedded host. Elsewhere the result is copied as usual.
func InPlace(loan *Loan) CallOption { return func(o *CallOptions) { o.Loan = loan } }

// Release gives the results' memory back. The loan can be used again then.
func (l *Loan) Release() {
	for _, release := range l.releases {
		release()
	}
	l.releases = nil
}

// Add has Release call a function. It's for implementations of [Caller].
func (l *Loan) Add(release func()) { l.releases = append(l.releases, release) }

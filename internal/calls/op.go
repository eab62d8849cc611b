package calls

// Op is what a request does with its call's id. [OpOf] reads it from a request.
type Op uint8

// The operations. A named call is one whose id is an idempotency key.
const (
	// Run runs a tool. An id only lets the caller resume the call.
	Run Op = iota
	// RunOnce runs a named call, or joins the call that has its id.
	RunOnce
	// StartJob is RunOnce for a caller that doesn't wait.
	StartJob
	// TakeJob is StartJob for a job that another node has accepted, and that follows its session.
	TakeJob

	// Resume reads a call as one of its callers, who may cancel it.
	Resume
	// Fetch reads a call, which goes on when this reader leaves.
	Fetch
	// Locate is Fetch for a reader that only wants to know whether the call is there.
	Locate

	// JoinJob turns a named call into a job. A node sends it when StartJob has found the id claimed.
	JoinJob
	// Look asks for a job's state.
	Look
	// Cancel stops a job.
	Cancel
	// MarkDelivered says that a job's caller has got the result.
	MarkDelivered

	// ExpectJobs tells a session's next owner that jobs will follow the session.
	ExpectJobs
	// ExpectNoJobs tells that node that all of them have left.
	ExpectNoJobs
)

// MayRun reports whether the operation may start a tool.
func (op Op) MayRun() bool { return op == Run || op.RunsOnce() }

// RunsOnce reports whether the operation starts a tool unless its id is used.
func (op Op) RunsOnce() bool { return op == RunOnce || op == StartJob || op == TakeJob }

// GivesState reports whether the answer is a job's state, instead of a call's chunks and result.
func (op Op) GivesState() bool {
	return op != Run && op != RunOnce && op != Resume && op != Fetch && op != Locate
}

// Owns reports whether the sender counts among the callers of the call. It ends when all of these have cancelled.
func (op Op) Owns() bool { return op.MayRun() || op == Resume || op == JoinJob }

// MayMeanStoredJob reports whether the operation concerns a stored job, if no call has its id.
func (op Op) MayMeanStoredJob() bool {
	return op == Fetch || op == Look || op == Cancel || op == MarkDelivered
}

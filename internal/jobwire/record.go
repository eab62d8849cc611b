package jobwire

// MaxNeeds is how many jobs one job can need.
const MaxNeeds = 10_000

// Record is all that the store has of a job.
type Record struct {
	Job      Job       `json:"job"`
	Args     []byte    `json:"args,omitempty"`   // an encoded map; empty: the reader may not have it
	Result   []byte    `json:"result,omitempty"` // empty: it has none, or the reader may not have it
	Attempts []Attempt `json:"attempts"`         // the last 100 that have ended, the oldest first
	Needs    []string  `json:"needs,omitempty"`  // the ids of those that are still stored
	// NeedStates has the state of each job in Needs.
	NeedStates []State `json:"need_states,omitempty"`
	// Call is the id of the call that its present or next attempt makes.
	Call string `json:"call,omitempty"`
}

// Attempt is one run of a job's tool that has ended.
type Attempt struct {
	Began     int64    `json:"began_us"` // when a node took the job
	Ended     int64    `json:"ended_us"`
	Node      string   `json:"node,omitempty"`
	Worker    string   `json:"worker,omitempty"`
	Call      string   `json:"call,omitempty"` // the id of its call; empty if version 1.2 has stored the attempt
	Error     *Failure `json:"error,omitempty"`
	Traceback string   `json:"traceback,omitempty"` // a long one lacks its middle; only for operators
}

// Needed is the outcome of a job that another one needs.
type Needed struct {
	ID     string   `json:"id"`
	State  State    `json:"state"`
	Result []byte   `json:"result,omitempty"`
	Error  *Failure `json:"error,omitempty"`
}

// NeededPage has some of the jobs that a job needs, in the order of their submissions.
type NeededPage struct {
	Jobs []Needed `json:"jobs"`
	Next string   `json:"next,omitempty"` // empty: this page is the last, and may have no jobs
}

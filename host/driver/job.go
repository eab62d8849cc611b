package driver

// JobAction says what a request does with a job. A job is a named call that no caller waits for. The
// answer to such a request is the job's state instead of its result.
type JobAction string

// The actions. JobLook and JobCancel are for the tool [Result], and work on every named call.
const (
	// JobStart starts a named call, which may wait for a worker until its deadline.
	JobStart  JobAction = "start"
	JobLook   JobAction = "look"
	JobCancel JobAction = "cancel"
)

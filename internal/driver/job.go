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

const (
	// PatientKey in a call's metadata gives the call the time of a job: its default deadline is stream_timeout, and only
	// the deadline ends its wait for a worker.
	PatientKey = "snakepit-patient"
	// GatherKey in a stream's metadata asks for the list of its chunks as the result. The chunks are sent too.
	GatherKey = "snakepit-gather"
	// JobKey in the metadata of a stored job's attempt has the job's id, for the tool's log lines and spans.
	JobKey = "snakepit-job"
	// CallKey in the metadata of a stored job's attempt has the id of the call that was turned into the job. The tool gets
	// that id in the place of the attempt's.
	CallKey = "snakepit-call"
	// GathersStreams is the capability of a worker that knows GatherKey.
	GathersStreams = "gathers_streams"
)

// IsPatient reports whether a request has the time of a job.
func IsPatient(r *Request) bool {
	_, isAsked := r.Metadata[PatientKey]
	return isAsked || r.Job == JobStart
}

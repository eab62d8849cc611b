package httptool

import (
	"strings"

	"github.com/snakepit-go/snakepit/internal/jobwire"
)

func described(kind, description string) object {
	return object{"type": kind, "description": description}
}

func timeSchema(description string) object {
	return object{"type": "string", "format": "date-time", "description": description}
}

func lengthSchema(description string) object {
	options := []object{{"type": "number", "minimum": 0}, {"type": "string"}}
	return object{"anyOf": options, "description": description + " Seconds, or a text such as 1h30m."}
}

func submitJob() object {
	properties := object{
		"tool":       object{"type": "string", "minLength": 1},
		"arguments":  object{"type": "object", "title": "SnakepitArguments", "description": "As in the body of the tool's own call."},
		"id":         described("string", "A submission that repeats it finds the first one's job. The default is the Idempotency-Key, or else a new id."),
		"pool":       described("string", "The pool that runs the job."),
		"session":    described("string", "The job's session, which is opened if needed."),
		"idempotent": described("boolean", "The tool may run again after a failure."),
		"at":         timeSchema("When the first run is due."),
		"after":      lengthSchema("The delay of the first run."),
		"every":      lengthSchema("The interval at which the job repeats."),
		"cron":       described("string", "The line by which the job repeats, such as 0 3 * * *."),
		"zone":       described("string", "The time zone of cron, such as Europe/Berlin. The default is UTC."),
		"attempts":   object{"type": "integer", "minimum": 0, "description": "How often an idempotent job is tried."},
		"timeout":    lengthSchema("How long each attempt may take."),
		"replace":    described("boolean", "The job takes the place of an earlier job with its id."),
		"needs":      idsSchema("The job is due when these jobs are done."),
		"any_end":    described("boolean", "It's due when they have ended in any way."),
	}
	body := object{"type": "object", "title": "SnakepitSubmission", "properties": properties, "required": []string{"tool"}, "additionalProperties": false}
	return object{
		"operationId": "snakepit.submit_job", "tags": []string{"jobs"}, "summary": "Stores a job, which outlives a crash of the host.",
		"parameters":  []object{header("Idempotency-Key", "The job's id, unless the body has one.", object{"type": "string"})},
		"requestBody": object{"required": true, "content": object{typeJSON: object{"schema": body}}},
		"responses":   object{"202": jobResponse("The job is on disk."), "default": problemResponse()},
	}
}

func listJobs() object {
	total := object{"type": "object", "title": "SnakepitJobTotal", "required": []string{"jobs"}, "properties": object{
		"jobs":     described("integer", "How many jobs fit the filter, on all pages."),
		"at_least": described("boolean", "Counting has stopped after 10,000 jobs were read, so more may fit."),
	}}
	page := object{"type": "object", "title": "SnakepitJobs", "required": []string{"jobs"}, "properties": object{
		"jobs":   object{"type": "array", "items": refTo("SnakepitJob")},
		"next":   described("string", "The value of after for the next page. The last page has none."),
		"total":  total,
		"paused": described("string", "Why no job starts; for operators."),
	}}
	return object{
		"operationId": "snakepit.list_jobs", "tags": []string{"jobs"}, "summary": "Lists stored jobs: running, queued, and then ended ones.",
		"parameters": append(jobFilter(),
			inQuery("after", "The last page's next.", object{"type": "string"}),
			inQuery("limit", "The size of a page, which has at most 1000 jobs. The default is 100.", object{"type": "integer", "minimum": 0}),
			inQuery("total", "Also count the jobs of all pages.", object{"type": "boolean"}),
			inQuery("relative", "For operators: read prefix and session as each job's own caller names them.", object{"type": "boolean"}),
		),
		"responses": object{"200": object{"description": "A page.", "content": object{typeJSON: object{"schema": page}}}, "default": problemResponse()},
	}
}

func idsSchema(description string) object {
	return object{"type": "array", "items": object{"type": "string"}, "description": description}
}

func jobFilter() []object {
	text, when := object{"type": "string"}, object{"type": "string", "format": "date-time"}
	return []object{
		// With a second enum of the states, generators would rename the constants of the first.
		inQuery("state", "Only jobs in this state.", object{"type": "string", "pattern": "^(" + strings.Join(jobwire.StateNames(), "|") + ")?$"}),
		inQuery("session", "Only the jobs of this session.", text),
		inQuery("caller", "Only the jobs of this token or JWT subject.", text),
		inQuery("tool", "Only the jobs of this tool.", text),
		inQuery("prefix", "Only the jobs whose ids begin so. A list is then in the order of the ids.", text),
		inQuery("since", "Only the jobs that have ended, or else are due, from this time on.", when),
		inQuery("until", "Only the jobs that have ended, or else are due, before this time.", when),
	}
}

// changeJobs describes an operation on all jobs that fit a filter.
func changeJobs(name, summary string) object {
	return object{
		"operationId": "snakepit." + name, "tags": []string{"jobs"}, "summary": summary + " It needs at least one filter, and each with a value.", "parameters": jobFilter(),
		"responses": countResponses(),
	}
}

func deleteJob(id object) object {
	return object{
		"operationId": "snakepit.delete_job", "tags": []string{"jobs"}, "summary": "Deletes an ended job with its arguments, its result and its attempts.",
		"parameters": []object{id}, "responses": countResponses(),
	}
}

func countResponses() object {
	count := object{"type": "object", "required": []string{"jobs"}, "properties": object{"jobs": described("integer", "How many jobs were changed.")}}
	return object{"200": object{"description": "They are changed.", "content": object{typeJSON: object{"schema": count}}}, "default": problemResponse()}
}

func getRecord(id object) object {
	text := object{"type": "string"}
	attempt := object{"type": "object", "title": "SnakepitAttempt", "required": []string{"began_at", "ended_at"}, "properties": object{
		"began_at": timeSchema("When a node took the job."), "ended_at": timeSchema("When the attempt ended."), "node": text, "worker": text, "call": text,
		"error":     object{"type": "object", "properties": object{"reason": text, "message": text}},
		"traceback": described("string", "A long one lacks its middle; for operators."),
	}}
	more := object{"type": "object", "required": []string{"history"}, "properties": object{
		"arguments": object{"description": "The job's arguments, if the reader may have them."}, "result": object{"description": "Its result, if it has one that the reader may have."},
		"history":       object{"type": "array", "items": attempt, "description": "Its last 100 attempts that have ended, the oldest first."},
		"needed":        idsSchema("The jobs that it needs."),
		"needed_states": object{"type": "array", "items": object{"type": "string"}, "description": "The states of those jobs, in the same order."},
		"call":          object{"type": "string", "description": "The call id of its present or next attempt, as in the tool's log lines."},
	}}
	record := object{"title": "SnakepitRecord", "allOf": []object{refTo("SnakepitJob"), more}}
	return object{
		"operationId": "snakepit.get_job_record", "tags": []string{"jobs"}, "summary": "Gives a job with its arguments, its result and its attempts.", "parameters": []object{id},
		"responses": object{"200": object{"description": "The record.", "content": object{typeJSON: object{"schema": record}}}, "default": problemResponse()},
	}
}

func inQuery(name, description string, schema object) object {
	return object{"name": name, "in": "query", "description": description, "schema": schema}
}

func cancelJob(name, summary string, id object) object {
	return object{
		"operationId": "snakepit." + name, "tags": []string{"jobs"}, "summary": summary, "parameters": []object{id},
		"responses": object{"200": jobResponse("The job has ended."), "202": jobResponse("The job is being stopped."), "default": problemResponse()},
	}
}

func retryJob(id object) object {
	return object{
		"operationId": "snakepit.retry_job", "tags": []string{"jobs"}, "summary": "Runs a stored job again that has failed or was cancelled.",
		"parameters": []object{id}, "responses": object{"202": jobResponse("The job is due now."), "default": problemResponse()},
	}
}

func runJob(id object) object {
	return object{
		"operationId": "snakepit.run_job", "tags": []string{"jobs"}, "summary": "Runs a schedule or another repeating job now. Its later runs keep their times.",
		"parameters": []object{id}, "responses": object{"202": jobResponse("The job is due now."), "default": problemResponse()},
	}
}

// jobSchema describes both kinds of job. Only a stored job has the properties from pool on.
func jobSchema() object {
	text, number := object{"type": "string"}, object{"type": "number"}
	return object{"type": "object", "required": []string{"id", "tool", "url", "state"}, "properties": object{
		"id": text, "tool": text, "url": text, "state": object{"type": "string", "enum": jobwire.StateNames()},
		"progress": object{"type": "object", "properties": object{"done": number, "total": number, "message": text}},

		"pool": text, "session": text, "caller": text, "cron": text, "zone": text,
		"created_at": timeSchema("When it was submitted."),
		"due_at":     timeSchema("When its present or next run is due."),
		"ended_at":   timeSchema("When it ended."),
		"attempt":    described("integer", "How many attempts have ended, of this repetition."),
		"attempts":   described("integer", "How many it may have."),
		"every":      described("number", "The seconds after which it repeats."),
		"run_of":     described("string", "The repeating job of which it's a run."),
		"needs":      described("integer", "How many jobs it needs."),
		"blocked_by": described("string", "One of them, which has failed or was cancelled."),
		"waits_for":  described("string", "The limit that holds a due job back, max_running or job_share, and the cure."),
		"stopping":   described("boolean", "It's cancelled, and its tool hasn't stopped yet."),
		"error":      object{"type": "object", "properties": object{"reason": text, "message": text}, "description": "Of its latest attempt."},
	}}
}

package httptool

import "github.com/snakepit-go/snakepit/internal/driver"

func header(name, description string, schema object) object {
	return object{"name": name, "in": "header", "description": description, "schema": schema}
}

func timeoutHeader() object {
	timeout := object{"type": "string", "pattern": `^([1-9][0-9]{0,4}(\.[0-9]{1,3})?[smh]?|0\.[1-9][0-9]{0,2}s?|[1-9][0-9]{2,6}ms)?$`, "examples": []string{"30s"}}
	return header("Snakepit-Timeout", "How long the call may take: 30s, 2m, or seconds.", timeout)
}

func callHeaders() []object {
	priority := refTo("SnakepitPriority")
	priority["type"] = "string"
	return []object{
		header("Snakepit-Session", "The call's session, which is opened if needed.", object{"type": "string"}),
		timeoutHeader(),
		header("Snakepit-Priority", "The call's priority in the queue.", priority),
	}
}

func idHeaders() []object {
	return []object{
		header("Idempotency-Key", "A call that repeats it gets the first one's result.", object{"type": "string"}),
		header("Prefer", "With respond-async, the call is stored as a job if the host can store it, and the answer has its address.", object{"type": "string"}),
	}
}

func problemResponse() object {
	return object{"description": "An error.", "content": object{"application/problem+json": object{"schema": refTo("Problem")}}}
}

func jobResponse(description string) object {
	return object{"description": description, "content": object{typeJSON: object{"schema": refTo("SnakepitJob")}}}
}

// ownPaths describes the routes that aren't tools. No tool's name begins as their ids do.
func ownPaths() object {
	id := object{"name": "id", "in": "path", "required": true, "schema": object{"type": "string", "minLength": 1}}
	wait := header("Prefer", "With wait=N, the request waits up to N seconds for the job's end.", object{"type": "string"})
	result := object{"description": "The job's result.", "content": object{typeJSON: object{"schema": object{}}, "*/*": object{"schema": binary()}}}
	job := object{
		"get": object{
			"operationId": "snakepit.get_job", "tags": []string{"jobs"}, "summary": "Gives a job's state, and after its end its result or error.",
			"parameters": []object{id, wait, acceptJSON()},
			"responses":  object{"200": result, "202": jobResponse("The job hasn't ended."), "default": problemResponse()},
		},
		"delete": cancelJob("cancel_job", "Cancels a job.", id),
	}
	return object{
		"/v1/jobs":                    object{"post": submitJob(), "get": listJobs(), "delete": changeJobs("cancel_jobs", "Cancels the unfinished jobs that fit a filter.")},
		"/v1/jobs/retry":              object{"post": changeJobs("retry_jobs", "Runs the failed jobs again that fit a filter, or with that state the cancelled ones.")},
		"/v1/jobs/delete":             object{"post": changeJobs("delete_jobs", "Deletes the ended jobs that fit a filter.")},
		"/v1/jobs/{id}":               job,
		"/v1/jobs/{id}/retry":         object{"post": retryJob(id)},
		"/v1/jobs/{id}/run":           object{"post": runJob(id)},
		"/v1/jobs/{id}/with-needs":    object{"delete": cancelJob("cancel_job_with_needs", "Cancels a job and the jobs that it needs.", id)},
		"/v1/jobs/{id}/record":        object{"get": getRecord(id), "delete": deleteJob(id)},
		"/v1/sessions/{session}/copy": object{"post": copySession()},
		"/v1/erasures":                object{"post": eraseSessions()},
	}
}

func copySession() object {
	id := object{"type": "string", "minLength": 1}
	body := object{"type": "object", "title": "SnakepitCopy", "properties": object{"to": id}, "required": []string{"to"}, "additionalProperties": false}
	return object{
		"operationId": "snakepit.copy_session", "tags": []string{"sessions"}, "summary": "Opens the session `to` with the state and the memory of this one.",
		"parameters":  []object{{"name": "session", "in": "path", "required": true, "schema": id}, timeoutHeader()},
		"requestBody": object{"required": true, "content": object{typeJSON: object{"schema": body}}},
		"responses": object{
			"200":     object{"description": "The copy is open.", "content": object{typeJSON: object{"schema": object{}}}},
			"default": problemResponse(),
		},
	}
}

func eraseSessions() object {
	ids := object{"type": "array", "items": object{"type": "string", "minLength": 1}, "minItems": 1, "maxItems": driver.MaxErasedSessions}
	body := object{"type": "object", "title": "SnakepitErasure", "properties": object{"sessions": ids}, "required": []string{"sessions"}, "additionalProperties": false}
	pending := object{"type": "array", "items": object{"type": "string"}, "description": "The nodes that are down, and erase the sessions when they are back."}
	answer := object{"type": "object", "title": "SnakepitErased", "properties": object{"pending_nodes": pending}}
	return object{
		"operationId": "snakepit.erase_sessions", "tags": []string{"sessions"}, "summary": "Closes sessions, and erases their data, jobs and results.",
		"parameters":  []object{timeoutHeader()},
		"requestBody": object{"required": true, "content": object{typeJSON: object{"schema": body}}},
		"responses": object{
			"200":     object{"description": "No live node has their bytes.", "content": object{typeJSON: object{"schema": answer}}},
			"default": problemResponse(),
		},
	}
}

func ownSchemas() object {
	return object{
		"Problem":          problemSchema(),
		"SnakepitJob":      jobSchema(),
		"SnakepitPriority": object{"type": "string", "enum": []string{"low", "normal", "high", ""}}, // an empty header counts as none
	}
}

func problemSchema() object {
	properties := object{}
	for _, p := range [][3]string{
		{"title", "string", "The status in words."},
		{"status", "integer", "The HTTP status."},
		{"detail", "string", "What happened."},
		{"reason", "string", "One word for programs, such as invalid_arguments."},
		{"class", "string", "The reason's class."},
		{"may_have_run", "boolean", "The call may have run, wholly or partly."},
		{"path", "string", "The argument that is wrong, as $.name."},
		{"more_errors", "boolean", "The arguments have more faults than errors lists."},
		{"hint", "string", "What to do."},
		{"where", "object", "Node, pool, worker, session, tool and call."},
		{"exception", "object", "The Python exception."},
		{"diagnosis", "object", "Where the tool was; for operators."},
	} {
		properties[p[0]] = object{"type": p[1], "description": p[2]}
	}
	fault := object{"type": "object", "properties": object{"path": object{"type": "string"}, "detail": object{"type": "string"}}}
	properties["errors"] = object{"type": "array", "items": fault, "description": "All faults of the arguments."}
	properties["data"] = object{"description": "What the tool has added to its error."}
	return object{"type": "object", "properties": properties, "required": []string{"title", "status", "detail", "reason", "class", "may_have_run"}}
}

// Package jobwire has the messages by which every door reaches a host's stored jobs.
//
// A door calls the tool [Tool] with a [Request] as its arguments, and with no session, pool or call id of its own. A host
// without stored jobs refuses that call with tool_not_found or invalid_tool_name, so it never runs a job early. A
// job's result is read like a named call's: by the tool snakepit.result, with the job's id as the call's id, and
// [ResultOfJob] as its arguments.
//
// The Python SDK spells the same messages, so no name may change. Times are microseconds since 1970, and durations
// are microseconds. Zero and an absent field both mean none.
package jobwire

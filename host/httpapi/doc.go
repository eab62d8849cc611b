// Package httpapi (not for users) has the routes under /v1, and their OpenAPI document. Calls go straight to
// the engine. The routes of operators are methods of host/rpc in JSON, so they have its rules and its audit log.
//
// # Calls
//
// A client that closes only the sending half of its connection cancels its call too. Snakepit-Timeout also
// holds for copying, closing and moving a session. GET /v1/results/KEY gives 504 if its own timeout passes
// while the call goes on, and has all the fields that the key's first caller got. A token without the role read
// gets from GET /v1/status only what a client needs to connect.
//
// # Files as results
//
// A file's Content-Type follows from its name's suffix and its first bytes. What a browser would run, such as
// HTML, SVG, XML and JavaScript, is always application/octet-stream. A Pillow image is a PNG if Accept prefers
// an image, as that of a browser's img does, and otherwise its pixels in JSON.
//
// # Jobs
//
//   - A refusal within a tenth of a second is the answer to the start. A later refusal is the job's error. With
//     "Prefer: respond-async, wait=N", a job that ends in time is answered like an ordinary call.
//   - DELETE gives 200 once the tool has stopped, and else 202. A job that had ended before keeps its result.
//   - An operator of all pools sees each job as CALLER/ID. A JWT sees only its subject's jobs, whatever its
//     role.
//   - A job's address works for every call with an Idempotency-Key, but a stream that was gathered into a list
//     has no events.
//   - If result_memory is full, the results that were sent whole from their jobs' addresses give way, the
//     earliest first. Their ids stay used, and their jobs count as failed with outcome_unknown.
//   - The chunks of all running jobs share a second result_memory, beyond 1 MiB each. One caller gets at most
//     three quarters of what the others leave free. A job without room keeps only its newest 1 MiB, and a crash
//     of the host may also cost it its oldest chunks. Asking for those is an error.
//   - A host that stops goes on with its jobs for shutdown_timeout. A job that hasn't begun by then fails with
//     no_workers.
//   - With a number in the knob prefetch, a job that waits in a worker counts as running.
//   - While a job's node doesn't answer, a request for the job waits for orphan_grace and 5 s more. It then
//     gets outcome_unknown without the header Snakepit-Job, since the job may still run.
//
// # Stored jobs
//
// Their routes call the tool of internal/jobwire. An upgrade waits for such a request, or relays it whole (host/web/handover.go).
// POST /v1/jobs gives 202 also if its id finds a job that has ended; the state tells. The address of a repeating job
// gives 202 until the job is cancelled, and Prefer: wait waits only for its first run.
//
// # Concurrency
//
// A request has one goroutine, and a stream a timer too.
//
// # Errors
//
// Routes return the engine's errors, and host/web writes them. Once a stream has sent an event, an
// error is sent as the stream's last event instead.
package httpapi

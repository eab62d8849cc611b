// Package httpapi has the routes under /v1, and their OpenAPI document. Calls go straight to
// the engine. The routes of operators are methods of host/internal/doors/rpc in JSON, so they have its rules and its audit log.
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
// Every job is a stored one, and its routes call the tool of internal/jobwire. An upgrade waits for such a request, or relays it
// whole (host/internal/doors/web/handover.go).
//
//   - With "Prefer: respond-async, wait=N", a job that ends in time is answered like an ordinary call.
//   - A request that repeats a call's key is answered like that call, whatever it prefers. A request without the preference that
//     repeats the key of a request with it waits for that job's end.
//   - A submission gives 202 also if its id finds a job that has ended; the state tells.
//   - DELETE gives 200 once the tool has stopped, and else 202. A job that had ended before keeps its result.
//   - An operator of all pools sees each job as CALLER/ID. A JWT sees only its subject's jobs, whatever its
//     role.
//   - The chunks of all running jobs share a second result_memory, beyond 1 MiB each. A reader who needs a chunk that has given
//     way gets the rest when the job is done. A job that has failed keeps its chunks for result_ttl at most.
//   - The address of a repeating job gives 202 until the job is cancelled, and Prefer: wait waits only for its first run.
//
// # Concurrency
//
// A request has one goroutine, and a stream a timer too.
//
// # Errors
//
// Routes return the engine's errors, and host/internal/doors/web writes them. Once a stream has sent an event, an
// error is sent as the stream's last event instead.
package httpapi

package cli

import "github.com/snakepit-go/snakepit/proto/errdefs"

// advice says when an error comes, and what to do about it.
type advice struct{ when, remedy string }

// reasonAdvice is the text of `snakepit help REASON`, and of docs/reference/reasons.md.
func reasonAdvice() map[errdefs.Reason]advice {
	return map[errdefs.Reason]advice{
		errdefs.QueueTimeout: {
			"The call waited for a worker for longer than the knob `queue_timeout`.",
			"Try later, or add workers. For `async def` tools, add slots. If the call has waited for its session's home, the hint says why the session stayed there.",
		},
		errdefs.QueueFull: {
			"The queue already has as many calls as the knob `queue_size` allows. Or another limit on what runs or is kept at once is reached, and the message names it.",
			"Try later, or add workers.",
		},
		errdefs.WorkerBusy: {
			"The session's worker is busy, and the session's affinity is `strict_fail_fast`. Or the worker's limits allow no thread for the call.",
			"Try later.",
		},
		errdefs.SessionQuota: {
			"As many sessions are open as the knob `max_sessions` allows, or as many have their own workers as the pool or the token may. Or a token has used its share of the sessions or of their store.",
			"Close sessions, as with `snakepit sessions close --idle` or by setting `session_ttl`. Or raise the knob that the error names.",
		},
		errdefs.RateLimited: {
			"A limit is reached: of a token's requests, of call ids, of host tools, of wrong join tokens, of nodes that connect at once, or of the host's open files.",
			"The message names the limit. Wait, use less, or raise the limit.",
		},
		errdefs.DiskFull: {
			"The disk of the data directory is full or refuses writes. So no session can be opened, and no state changed. Or a `sync` call's checkpoint doesn't fit, and then the tool has run.",
			"Free some space. The host recovers by itself.",
		},
		errdefs.NoWorkers: {
			"No worker of the pool is alive.",
			"`snakepit pools` says why.",
		},
		errdefs.PoolStarting: {
			"The pool isn't ready yet.",
			"Try again.",
		},
		errdefs.Draining: {
			"The host is stopping, and takes no new calls. Or your program has closed its client or its embedded host.",
			"Use another host, or open a new client.",
		},
		errdefs.StartFailed: {
			"The adapter couldn't start, or `snakepit install-sdk` couldn't install the SDK.",
			"Read the traceback or the last lines of standard error in the error. If the start took longer than `start_timeout`, the error names the step and the line of the adapter at which it stood.",
		},
		errdefs.WorkerCrashed: {
			"The worker's process ended during the call. If the message says \"evicted\", the host killed the worker because of another call on it.",
			"Read the exit code or signal, and the worker's last lines, in the error.",
		},
		errdefs.WorkerHung: {
			"The host killed the worker, because a cancelled tool didn't stop, or because the worker didn't answer the host's probes.",
			"Let the tool check `ctx.cancelled`.",
		},
		errdefs.CircuitOpen: {
			"The pool's workers have failed several times in a row, so the pool refuses calls for a while.",
			"The error has the latest failure, and says when to try again.",
		},
		errdefs.HostUnreachable: {
			"No host answers at this address, or the host was lost during a call that couldn't be resumed.",
			"Check that the host is running.",
		},
		errdefs.SessionWorkerUnavailable: {
			"The session has a strict affinity and doesn't use `ctx.session.memory`, and its worker is gone.",
			"Close the session, or use a new id.",
		},
		errdefs.SessionMoved: {
			"The session moved to another node during the request.",
			"Try again.",
		},
		errdefs.NoQuorum: {
			"The node can't reach a majority of the cluster.",
			"`snakepit cluster status` says which nodes are missing.",
		},
		errdefs.OutcomeUnknown: {
			"A change was sent to the cluster and no answer came, so it may or may not have been made. Or a call has run, but its result is lost. Or a client was closed while its host tool ran.",
			"Read the state to see what has happened, and then decide.",
		},
		errdefs.NotLeader: {
			"The node isn't the leader, or an election is under way.",
			"Try again in a few seconds.",
		},
		errdefs.Deadline: {
			"The call's deadline has passed, or the tool's own `timeout` is over. The message says which, and who noticed it: the worker, the host, or the connection between them (\"lane\").",
			"Allow more time: see the knob `call_timeout`.",
		},
		errdefs.Cancelled: {
			"The caller gave up.",
			"Nothing.",
		},
		errdefs.NotFound: {
			"The tool has run, and hasn't found what the call asked for.",
			"Read the tool's message.",
		},
		errdefs.PoolNotFound: {
			"No pool has this name.",
			"Choose one of the pools that the message lists.",
		},
		errdefs.ToolNotFound: {
			"No pool has this tool, and no program offers it as a host tool.",
			"The hint has the most similar name.",
		},
		errdefs.SessionNotFound: {
			"No session has this id, and the call has the option `MustExist`.",
			"Call without `MustExist` to open the session.",
		},
		errdefs.SessionExpired: {
			"The session had no call for the time of `session_ttl`. The call doesn't open it anew, because it has the option `MustExist`, or because the pool has `expired_sessions: refuse`.",
			"Use a new id. Or call without `MustExist` and with `expired_sessions: reopen`, which opens a new session. Unless `session_ttl` is set, a session with data doesn't expire.",
		},
		errdefs.SessionLost: {
			"The reason is reserved for a session that was lost together with its stored state. The host itself never returns it, but a tool may.",
			"Start over with a new id.",
		},
		errdefs.WorkerNotFound: {
			"No worker has this id.",
			"`snakepit workers` lists the ids.",
		},
		errdefs.CallNotFound: {
			"No call with this id is running, and the host keeps no result for the id.",
			"Ask within the time of `result_ttl`.",
		},
		errdefs.InvalidArguments: {
			"The arguments don't fit the tool's type hints.",
			"Correct the values that the error lists.",
		},
		errdefs.InvalidToolName: {
			"A tool's name isn't made of 1 to 64 letters, digits, `_`, `.` and `-`.",
			"Choose another name.",
		},
		errdefs.InvalidConfig: {
			"A knob or an option is wrong.",
			"Correct the one that the message names.",
		},
		errdefs.InvalidResult: {
			"The result doesn't fit the caller's type. Or it has a value that can't be encoded. Or it doesn't fit the tool's return hint.",
			"Correct the value that the error's path names, the hint, or the caller's type.",
		},
		errdefs.PayloadTooLarge: {
			"Arguments, a chunk or a result are larger than the knob `max_payload`. Or another value, such as a session's state, exceeds its own limit. The message has the size and the limit.",
			"Send large data as a stream of smaller chunks.",
		},
		errdefs.VersionMismatch: {
			"The two sides have no version of the protocol in common, or stored data was written by a newer program.",
			"Upgrade the older side.",
		},
		errdefs.WrongCluster: {
			"A node, a token, a certificate or a prefix with backups belongs to another cluster.",
			"Join with an empty data directory and a token of this cluster. For a prefix, restore its backup, or use another prefix.",
		},
		errdefs.Protocol: {
			"The other side broke a rule of the protocol.",
			"Report it as a bug.",
		},
		errdefs.Exists: {
			"A host tool or a pool's tool already has this name. Or the id for a session's copy is that of an open session. Or a running host already uses this data directory.",
			"Choose another name, id or directory.",
		},
		errdefs.Conflict: {
			"The state has changed since you read it, or the request isn't allowed in the current state.",
			"The message says what is in the way. Read the state again.",
		},
		errdefs.CallCycle: {
			"Calls are nested in such a way that one would wait for itself. Or a host tool copies the session whose call waits for it.",
			"Remove the cycle.",
		},
		errdefs.Fenced: {
			"The session or the worker has a newer owner, or is about to get one.",
			"As a caller, call again if the call hasn't run or may run twice. In a tool, stop, because later writes are refused too.",
		},
		errdefs.NodeRemoved: {
			"The node was removed from its cluster, or replaced by a new node of the same name.",
			"Join with an empty data directory, and a name that no running node has.",
		},
		errdefs.PythonException: {
			"The tool raised an exception.",
			"Read its type, message and traceback in the error.",
		},
		errdefs.ToolError: {
			"The tool has chosen an HTTP status that no other reason fits. HTTP callers get that status.",
			"Read the tool's message.",
		},
		errdefs.Unauthenticated: {
			"A certificate or a token is missing, or isn't valid.",
			"Send a valid token to the HTTP port (`snakepit manual security`), or renew the node's certificate (`snakepit manual cluster`).",
		},
		errdefs.PermissionDenied: {
			"The certificate or the token doesn't allow this request, or a worker has called a host tool that its pool's `host_tools` lacks.",
			"Use a token with the role and the pool that the message names, or add the host tool to `host_tools`.",
		},
		errdefs.Unimplemented: {
			"The host, worker or program can't do what was asked. It's an older version, was built without that part, or lacks something that the message names.",
			"Do what the message says, or upgrade the older side.",
		},
		errdefs.Internal: {
			"A host tool or a backup's store failed, or Snakepit has a bug.",
			"Look in the log. For a host tool, search it for the id in the error. Report a bug of Snakepit.",
		},
	}
}

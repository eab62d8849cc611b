// Package fsm is the replicated state machine of the registry: sessions, processes, nodes, and
// what else the nodes of a cluster share. Raft applies its log to a [Machine], entry by entry, on each node. The state
// follows from the entries alone: the package reads no clock, rolls no dice, starts no goroutine and knows nothing of
// leaders.
//
// A change is a command, made by a function like [OpenSession] or [RegisterNode]. Up to
// [MaxCommands] commands share an entry: see [EncodeEntry]. Each comes to an [Outcome].
//
// # Epochs
//
// An epoch is the fencing number of one owner of a session or a worker: a generation
// times 2^40, plus the index of the entry that assigned it. Within one log the index alone
// grows. When a log is lost its indices come again, so the node raises the generation, on its
// own disk, before it begins a new log. Epochs are compared for one session or one worker,
// never across: two sessions may have equal ones.
//
// # Rules
//
// replicated.LatestRules is the version of the rules that this program knows, and [Machine.Level] is the
// version that all nodes know. An entry has the lowest version that its commands need. A node
// refuses a command of newer rules than the level before it's proposed. The leader raises the level
// when the last node has come to know more.
//
// A new command needs: its message in registry.proto, with field numbers from 240 on for
// version 9; replicated.LatestRules + 1; [RulesFor], [Subject], [Grows] and state.run; a constructor in a
// private package, as internal/tables has them; what a snapshot must hold of it, in snapshot.go; a
// script under testdata, the model, and a seed of FuzzEntry; a line in package cluster's test of an
// upgrade; and a snapshot of the new level, under testdata. A new field of a row needs its
// message, wire.go with the test of its round trip, and the same steps for the rules.
//
// # Concurrency
//
// A [Machine] is safe for concurrent use. The rows that it gives out, such as a [*Session]
// or a [*Member], never change: a new row takes the place of the old one. So they are
// shared with snapshots, outcomes and readers.
//
// # Errors
//
// A command that is refused has an [errdefs.Error] in its outcome, the same one on each
// node. An entry that this program doesn't know wholly stops the machine for good, with
// version_mismatch.
package fsm

// Package replicated has the contracts between a host and the replicated registry that aren't promised to other
// programs, as those of package driver are.
//
// A host records a call's id as a [Claim] before the call runs. A claim says which node may run the call. It
// holds hashes, and neither arguments nor a result.
//
// A [Record] is a small value that all nodes share, such as an access token or a deployed version. The registry
// stores records in named tables, and doesn't know what they mean. They are part of snapshots and backups.
//
// A [SessionQuery] asks for one page of many sessions, which [SelectPage] picks without sorting or copying the
// others.
//
// [LatestRules] and its predecessors name the versions of the rules by which the registry changes. The numbers
// are private, because the value of an exported constant is promised for ever.
package replicated

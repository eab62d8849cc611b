// Package hosttest has a fake [Cluster] in memory, whose nodes several engines share. It works inside a testing/synctest
// bubble, and is safe for concurrent use. Package drivertest has the fake workers.
package hosttest

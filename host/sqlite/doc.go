// Package sqlite lets an embedded host keep stored jobs in its data directory:
//
//	sp, err := embed.Start(ctx, embed.Config{Adapter: "tools.py", DataDir: "data", Jobs: sqlite.Driver()})
//
// It brings modernc.org/sqlite into the program, which host/embed alone doesn't. It needs no cgo. A cluster
// uses host/postgres instead.
//
// This package is for programs that use Snakepit.
package sqlite

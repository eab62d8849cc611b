package plugin

import (
	"os"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// Orphan is a process of a host that is dead.
type Orphan struct {
	PID     int
	Start   uint64 // in clock ticks since boot
	Token   string // the token of its worker
	Command string // its command line, for people
	Alive   bool   // it couldn't be ended, or was only listed

	recorded bool // known by its record, and not by a token that it carries
}

const (
	// sweepRounds bounds how often a sweep scans. A process may fork between a scan and its kill, and
	// the next scan finds that child.
	sweepRounds = 16
	// shimCommand is the name that a shim is executed under.
	shimCommand = "snakepit-shim"
	// sweepWait is how long a process may take to die of SIGKILL.
	sweepWait = time.Second
)

// Sweep finds every process that carries a token of an instance, except for the tokens to
// keep, and ends it; with dryRun it only lists them. It blocks until they are gone, for at
// most a second each. A process without such a token isn't touched. Neither is a process below
// a live shim, even when its host is dead: the shim ends it in time.
func Sweep(instance string, keep map[string]bool, dryRun bool) []Orphan {
	if dryRun {
		return scan(tokensOf(instance, keep), exceptBelowShims)
	}
	return sweep(tokensOf(instance, keep), exceptBelowShims)
}

// tokensOf returns a filter for the tokens of an instance, except for the tokens in keep. An empty
// instance has no tokens.
func tokensOf(instance string, keep map[string]bool) func(token string) bool {
	return func(token string) bool {
		return instance != "" && isTokenOf(token, instance) && !keep[token]
	}
}

// sweepBelow ends the descendants of a dead worker.
func sweepBelow(worker string) {
	sweep(func(token string) bool { return token == worker && token != "" }, alsoBelowShims)
}

// The values for the parameter belowShims of sweep and scan.
const (
	alsoBelowShims   = true
	exceptBelowShims = false
)

// sweep ends the processes with a wanted token. If belowShims is set, it also ends processes
// below a live shim, which is for a host that is verifiably gone.
func sweep(wanted func(token string) bool, belowShims bool) []Orphan {
	var all []Orphan
	stuck := map[proc.ID]bool{} // tried already
	for range sweepRounds {
		orphans := scan(wanted, belowShims)
		ended := 0
		for _, o := range orphans {
			id := proc.ID{PID: o.PID, Start: o.Start}
			if stuck[id] {
				continue
			}
			signalled := o.end()
			if signalled && !o.Alive {
				ended++
			}
			stuck[id] = o.Alive
			all = append(all, o)
		}
		if ended == 0 {
			break
		}
	}
	return all
}

// Kept lists every process that carries a token of an instance, including those below a live
// shim.
func Kept(instance string) []Orphan { return scan(tokensOf(instance, nil), alsoBelowShims) }

// SweepRecorded is Sweep for the processes that a dead host's ledger names. It also finds processes
// that no longer carry their token. A process with another boot or start time than its record isn't
// touched.
func SweepRecorded(instance string, records []ledger.Record, dryRun bool) []Orphan {
	boot := proc.BootID()
	if boot == "" {
		return nil
	}
	tokens := map[proc.ID]string{}
	for _, r := range records {
		if p := r.Process; p.Boot == boot && isTokenOf(r.Token, instance) {
			tokens[proc.ID{PID: p.PID, Start: p.StartTime}] = r.Token
		}
	}
	return sweepKnown(tokens, dryRun)
}

// SweepClaimed is SweepRecorded for processes that the registry lists as a dead host's
// workers. They must be of this boot and PID namespace.
func SweepClaimed(claimed ...proc.ID) []Orphan {
	tokens := map[proc.ID]string{}
	for _, id := range claimed {
		tokens[id] = "" // the token isn't known, and sweepKnown doesn't compare it
	}
	const notADryRun = false
	return sweepKnown(tokens, notADryRun)
}

// sweepKnown ends processes by pid and start time, and reports each with its token.
func sweepKnown(tokens map[proc.ID]string, dryRun bool) []Orphan {
	table, err := proc.All()
	if err != nil {
		return nil
	}
	spared := ancestors(table)
	spareShimTrees(spared, table)
	var all []Orphan
	for _, s := range table {
		token, known := tokens[s.ID]
		if !known || s.Dead() || spared[s.PID] {
			continue
		}
		o := orphan(s, token)
		o.recorded = true
		if !dryRun {
			o.end()
		}
		all = append(all, o)
	}
	return all
}

func orphan(s proc.Stat, token string) Orphan {
	return Orphan{PID: s.PID, Start: s.Start, Token: token, Command: proc.CommandLine(s.PID), Alive: true}
}

// scan scans the process table for wanted tokens. It leaves out this process and its
// ancestors, since a worker's tool may have started this host.
func scan(wanted func(token string) bool, belowShims bool) []Orphan {
	table, err := proc.All()
	if err != nil {
		return nil
	}
	spared := ancestors(table)
	if !belowShims {
		spareShimTrees(spared, table)
	}
	var orphans []Orphan
	for _, s := range table {
		if s.Dead() || spared[s.PID] {
			continue
		}
		token := proc.Getenv(s.PID, tokenVariable)
		if wanted(token) {
			orphans = append(orphans, orphan(s, token))
		}
	}
	return orphans
}

// spareShimTrees adds the descendants of every live shim to spared. The shim itself kills them when
// their time has come.
func spareShimTrees(spared map[int]bool, table []proc.Stat) {
	for _, s := range table {
		if !s.Dead() && strings.HasPrefix(proc.CommandLine(s.PID), shimCommand+" ") {
			for _, below := range proc.Below(s.PID, table) {
				spared[below.PID] = true
			}
		}
	}
}

func ancestors(table []proc.Stat) map[int]bool {
	parent := map[int]int{}
	for _, s := range table {
		parent[s.PID] = s.PPID
	}
	above := map[int]bool{}
	for pid := os.Getpid(); pid > 0 && !above[pid]; pid = parent[pid] {
		above[pid] = true
	}
	return above
}

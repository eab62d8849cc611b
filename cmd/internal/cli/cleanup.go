package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) cleanupCommand() *cobra.Command {
	var dryRun bool
	cmd := p.command(&cobra.Command{
		Use:   "cleanup [--dry-run]",
		Short: "Remove what dead hosts left behind",
		Long: `Remove what dead hosts left behind, and list it: processes that their workers started, run folders
with sockets, records of processes, and cgroups. When a host starts, it does the same for its own
data directory.

The command looks at the default data directory with its instances, and at all run folders of this
user. With --data-dir it looks only at that directory and its instances, and with --instance only at
that instance. Each folder is in one of three states:

  live        a host uses the folder; it isn't touched
  waiting     the host is dead, and its workers wait for a new one (orphan_grace); not touched
  abandoned   its processes are ended, its files removed

A process is ended only if it provably belongs to a dead host: it carries a worker's token, the host
has recorded it, or it's in the host's cgroup. The cgroup doesn't count with --data-dir or
--instance. The exit code is 1 if a process couldn't be ended.`,
		Example: `  snakepit cleanup --dry-run
  snakepit cleanup
  snakepit cleanup --data-dir /var/lib/snakepit --instance b -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error { return p.cleanup(ctx, dryRun) })
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only list what would be removed")
	return cmd
}

func (p *program) cleanup(ctx context.Context, dryRun bool) error {
	if p.opts.host != "" {
		return output.Usagef("cleanup can't take --host: it removes what dead hosts have left on this machine")
	}
	if _, err := p.settings(); err != nil {
		return err
	}
	dir, err := p.dataDir()
	if err != nil {
		return err
	}
	base, err := p.baseDir()
	if err != nil {
		return err
	}
	r, err := p.runCleanup(ctx, assembly.CleanupConfig{
		DataDir: base, Instance: p.opts.instance, DryRun: dryRun,
		RunFolders: !p.namesPlace(),
	})
	if p.json() {
		err = errors.Join(err, output.JSON(p.stdout, r))
	} else {
		err = errors.Join(err, printReport(p.stdout, r), p.noteMissing(dir))
	}
	if err != nil {
		return asCancelled(ctx, err)
	}
	return stuckError(r.Stuck())
}

// namesPlace reports whether a flag names a data directory.
func (p *program) namesPlace() bool {
	return p.opts.dataDir != "" || p.opts.instance != "" || p.opts.config != ""
}

// noteMissing says that a data directory which was named isn't there: it may be misspelt.
func (p *program) noteMissing(dir string) error {
	if _, err := os.Stat(dir); err == nil || !p.namesPlace() {
		return nil
	}
	_, err := fmt.Fprintf(p.stderr, "snakepit: there is no data directory %s\n", output.Clean(dir))
	return err
}

func stuckError(stuck []assembly.Process) error {
	if len(stuck) == 0 {
		return nil
	}
	var pids []string
	for _, x := range stuck {
		pids = append(pids, strconv.Itoa(x.PID))
	}
	e := errdefs.New(errdefs.Conflict, "%s couldn't be killed: %s", output.Count(len(stuck), "process", "es"), strings.Join(pids, ", "))
	e.Hint = "see `ps -o pid,stat,user,wchan,args -p PID`: a process in state D ends once its I/O completes; another user's process must be killed by that user or root"
	return e
}

// printReport prints each folder with what was in it, and a line that sums it up.
func printReport(w io.Writer, r assembly.Report) error {
	for _, f := range r.Folders {
		if err := printFolder(w, f, r.DryRun); err != nil {
			return err
		}
	}
	if len(r.Cgroups) > 0 {
		if err := printFolder(w, cgroupsAsFolder(r.Cgroups), r.DryRun); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintln(w, cleanupSummary(r))
	return err
}

func cgroupsAsFolder(all []assembly.Cgroup) assembly.Folder {
	f := assembly.Folder{State: "cgroups", Note: "their guard is gone"}
	for _, g := range all {
		f.Processes = append(f.Processes, g.Processes...)
		if !slices.ContainsFunc(g.Processes, func(x assembly.Process) bool { return x.Outcome == assembly.Stuck }) {
			f.Removed = append(f.Removed, g.Path)
		}
	}
	return f
}

func printFolder(w io.Writer, f assembly.Folder, dryRun bool) error {
	if _, err := fmt.Fprintln(w, headline(f)); err != nil {
		return err
	}
	would := ""
	if dryRun {
		would = "would "
	}
	var rows [][]string
	for _, x := range f.Processes {
		rows = append(rows, []string{"  " + outcomeText(x.Outcome), "process " + strconv.Itoa(x.PID), workerText(x), output.Clip(x.Command)})
	}
	inside := 0
	for _, path := range f.Removed {
		if path != f.RunDir && f.RunDir != "" && strings.HasPrefix(path, f.RunDir+string(filepath.Separator)) {
			inside++
			continue
		}
		note := ""
		if path == f.RunDir && inside > 0 {
			note = " with " + output.Count(inside, "socket", "s")
		}
		rows = append(rows, []string{"  " + would + pastTense("remove", dryRun), path + note})
	}
	for _, worker := range f.Records {
		rows = append(rows, []string{"  " + would + pastTense("forget", dryRun), "record of worker " + worker})
	}
	if err := output.Table(w, rows); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w)
	return err
}

func workerText(x assembly.Process) string {
	if x.Token == "" {
		return "by its cgroup"
	}
	return "worker …" + x.Token
}

// headline returns a line like "abandoned: data directory D, run folder R, note".
func headline(f assembly.Folder) string {
	parts := []string{}
	switch {
	case f.DataDir != "":
		parts = append(parts, "data directory "+f.DataDir)
	case f.RunDir != "":
		parts = append(parts, "a private host")
	}
	if f.RunDir != "" {
		parts = append(parts, "run folder "+f.RunDir)
	}
	if note := noteText(f); note != "" {
		parts = append(parts, note)
	}
	return output.Clean(string(f.State) + ": " + strings.Join(parts, ", "))
}

func noteText(f assembly.Folder) string {
	switch {
	case f.Note != "" || f.State != assembly.Live:
		return f.Note
	case f.HostPID != 0:
		return "process " + strconv.Itoa(f.HostPID) + " has it"
	default:
		return "a host has it"
	}
}

func outcomeText(o assembly.Outcome) string {
	switch o {
	case assembly.WouldEnd:
		return "would end"
	case assembly.Stuck:
		return "couldn't end"
	case assembly.Ended, assembly.Kept:
	}
	return string(o)
}

// cleanupSummary returns a line like "ended 1 process, removed 3 paths, forgot 2 records".
func cleanupSummary(r assembly.Report) string {
	if !r.LeftBehind() {
		return "nothing was left behind"
	}
	removed := len(cgroupsAsFolder(r.Cgroups).Removed)
	forgotten, ended := 0, 0
	for _, f := range r.Folders {
		removed += len(f.Removed)
		forgotten += len(f.Records)
	}
	for _, x := range r.Processes() {
		if x.Outcome == assembly.Ended || x.Outcome == assembly.WouldEnd {
			ended++
		}
	}
	text := fmt.Sprintf("%s %s, %s %s, %s %s", pastTense("end", r.DryRun), output.Count(ended, "process", "es"),
		pastTense("remove", r.DryRun), output.Count(removed, "path", "s"), pastTense("forget", r.DryRun), output.Count(forgotten, "record", "s"))
	if r.DryRun {
		return "would " + text
	}
	return text
}

// pastTense returns a verb's past tense, or the verb itself in a dry run.
func pastTense(verb string, dryRun bool) string {
	if dryRun {
		return verb
	}
	return map[string]string{"end": "ended", "remove": "removed", "forget": "forgot"}[verb]
}

package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/output"
)

// maxShownOfRecord is how many bytes of a job's arguments, result or needs the text has.
const maxShownOfRecord = 1000

func printJobs(w io.Writer, jobs []jobwire.View, now time.Time) error {
	rows := [][]string{{"ID", "STATE", "TOOL", "SESSION", "WHEN", "REPEATS", "ATTEMPTS", "NOTE"}}
	for _, j := range jobs {
		note := output.Clip(cmp.Or(blockText(j), progressText(j.Progress), failureText(j.Error)))
		if note == "" && j.WaitsFor != "" { // It isn't clipped, since its end has the cure.
			note = "waits for " + j.WaitsFor
		}
		rows = append(rows, []string{j.ID, jobStateText(j), j.Tool, j.Session, whenText(j, now), repeatsText(j), attemptsText(j), note})
	}
	return output.Table(w, rows)
}

func printRecord(w io.Writer, j jobwire.RecordView, now time.Time) error {
	exact := func(t time.Time) string {
		if t.IsZero() {
			return ""
		}
		return t.Format(time.RFC3339) + " (" + relativeText(t, now) + ")"
	}
	rows := [][]string{
		{"job", j.ID},
		{"state", jobStateText(j.View)},
		{"tool", j.Tool},
		{"pool", j.Pool},
		{"session", j.Session},
		{"caller", j.Caller},
		{"created", exact(j.Created)},
		{"due", exact(j.Due)},
		{"ended", exact(j.Ended)},
		{"repeats", repeatsText(j.View)},
		{"attempts", attemptsText(j.View)},
		{"progress", progressText(j.Progress)},
		{"error", failureText(j.Error)},
	}
	for _, row := range [][2]string{
		{"run of", j.RunOf},
		{"needs", neededText(j)},
		{"blocked by", j.BlockedBy},
		{"waits for", j.WaitsFor},
		{"arguments", string(j.Arguments)},
		{"result", string(j.Result)},
	} {
		if row[1] != "" {
			rows = append(rows, []string{row[0], names.Line(row[1], maxShownOfRecord)})
		}
	}
	if err := output.Table(w, rows); err != nil {
		return err
	}
	for _, a := range j.History {
		if _, err := io.WriteString(w, attemptText(a)); err != nil {
			return err
		}
	}
	return nil
}

// neededText marks the needed jobs that have failed or were cancelled.
func neededText(j jobwire.RecordView) string {
	parts := slices.Clone(j.Needed)
	for i, state := range j.NeededStates[:min(len(j.NeededStates), len(parts))] {
		if state == jobwire.Failed || state == jobwire.Cancelled {
			parts[i] += " (" + string(state) + ")"
		}
	}
	return strings.Join(parts, " ")
}

func attemptText(a jobwire.AttemptView) string {
	var text strings.Builder
	fmt.Fprintf(&text, "\nattempt at %s, for %s", a.Began.Format(time.RFC3339), a.Ended.Sub(a.Began).Round(time.Millisecond))
	if place := strings.TrimSpace(a.Node + " " + a.Worker); place != "" {
		text.WriteString(", on " + output.Cell(place))
	}
	text.WriteString(": " + output.Cell(cmp.Or(failureText(a.Error), "done")) + "\n")
	for line := range strings.Lines(a.Traceback) {
		text.WriteString("  " + output.Clean(strings.TrimSuffix(line, "\n")) + "\n")
	}
	return text.String()
}

func blockText(j jobwire.View) string {
	if j.BlockedBy == "" {
		return ""
	}
	return "blocked by " + j.BlockedBy
}

func jobStateText(j jobwire.View) string {
	if j.IsStopping {
		return "stopping"
	}
	return string(j.State)
}

// whenText says when a job is due, or has ended.
func whenText(j jobwire.View, now time.Time) string {
	if j.Due.IsZero() {
		return "ended " + relativeText(j.Ended, now)
	}
	return "due " + relativeText(j.Due, now)
}

func relativeText(t, now time.Time) string {
	if t.After(now) {
		return "in " + output.Span(t.Sub(now).Seconds())
	}
	return output.Ago(t, now)
}

func repeatsText(j jobwire.View) string {
	if j.Every > 0 {
		return "every " + time.Duration(j.Every*float64(time.Second)).Round(time.Microsecond).String()
	}
	return strings.TrimSpace(j.Cron + " " + j.Zone)
}

func attemptsText(j jobwire.View) string { return fmt.Sprintf("%d/%d", j.Attempt, j.Attempts) }

func progressText(p *jobwire.ProgressView) string {
	if p == nil {
		return ""
	}
	text := fmt.Sprintf("%.10g", p.Done)
	if p.Total > 0 {
		text += fmt.Sprintf("/%.10g", p.Total)
	}
	return strings.TrimSpace(text + " " + p.Message)
}

func failureText(f *jobwire.FailureView) string {
	if f == nil {
		return ""
	}
	return f.Reason + ": " + f.Message
}

package output

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"syscall"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// UsageError says that the command line is wrong; nothing was tried.
type UsageError struct{ err error }

func (e *UsageError) Error() string { return e.err.Error() }

func (e *UsageError) Unwrap() error { return e.err }

// AsUsage wraps err in a [UsageError].
func AsUsage(err error) error { return &UsageError{err} }

// Usagef formats a new [UsageError].
func Usagef(format string, args ...any) error {
	return AsUsage(fmt.Errorf(format, args...))
}

// UnlessDone returns err, or nil if ctx is done, because the user's leaving has then caused err.
func UnlessDone(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil //nolint:nilerr // the user has left
	}
	return err
}

// ErrorDocument is what a command that fails prints on stderr with -o json.
type ErrorDocument struct {
	Error Failure `json:"error" doc:"the error"`
}

// Failure is an error as -o json shows it.
type Failure struct {
	Reason     string            `json:"reason" doc:"a reason, which snakepit help REASON explains; usage: the command line is wrong"`
	Class      string            `json:"class" doc:"the reason's class"`
	Message    string            `json:"message" doc:"what happened"`
	Path       string            `json:"path,omitempty" doc:"the argument that is wrong, as $.name"`
	Errors     []errdefs.Fault   `json:"errors,omitempty" doc:"the faults of the arguments, at most 50"`
	MoreErrors bool              `json:"more_errors,omitempty" doc:"the arguments may have further faults"`
	Hint       string            `json:"hint,omitempty" doc:"what to do"`
	MayHaveRun bool              `json:"may_have_run" doc:"the call may have run, wholly or partly"`
	RetryAfter float64           `json:"retry_after,omitempty" doc:"seconds to wait before another attempt"`
	Where      map[string]string `json:"where,omitempty" doc:"node, pool, worker, session, tool and call, as far as known"`
	Exception  *exception        `json:"exception,omitempty" doc:"the Python exception"`
	Exit       *exit             `json:"exit,omitempty" doc:"how the worker's process ended"`
	Diagnosis  *diagnosis        `json:"diagnosis,omitempty" doc:"what the tool was doing at a deadline, a hang or a crash"`
}

type diagnosis struct {
	Stack   []errdefs.Frame `json:"stack" doc:"the stack's frames, from the tool's function to the most recent call"`
	Log     []string        `json:"log" doc:"last lines of the worker"`
	Memory  uint64          `json:"rss_bytes" doc:"last sample of the worker's resident memory"`
	Seconds float64         `json:"seconds" doc:"for how long the worker had the call"`
}

type exception struct {
	Type      string            `json:"type" doc:"its class"`
	Bases     []string          `json:"bases" doc:"classes that it derives from"`
	Message   string            `json:"message" doc:"its text"`
	Traceback string            `json:"traceback" doc:"the Python traceback"`
	Notes     []string          `json:"notes" doc:"notes added to it"`
	Details   map[string]string `json:"details,omitempty" doc:"kind (shape, device, out_of_memory or broken_device), with shapes, devices or bytes"`
	Causes    []string          `json:"causes,omitempty" doc:"class and text of the exceptions that it was raised from or while handling, nearest first"`
	Members   []string          `json:"members,omitempty" doc:"class and text of each exception in an ExceptionGroup"`
}

func briefly(related []*errdefs.Exception) (all []string) {
	for _, x := range related {
		all = append(all, x.Type+": "+x.Message)
	}
	return all
}

// libraryFrames are three or more frames in a row of Python or installed packages.
var libraryFrames = regexp.MustCompile(`(?m)(?:^  File "[^"]*(?:/lib/python|-packages/).*\n(?:    .*\n)*){3,}`)

// ownFrames keeps the first and the last of each such row.
func ownFrames(traceback string) string {
	return libraryFrames.ReplaceAllStringFunc(traceback, func(row string) string {
		const start = "\n  File "
		frames := strings.Split(row, start)
		return fmt.Sprintf("%s\n  … %d more in libraries, which -o json shows%s%s", frames[0], len(frames)-2, start, frames[len(frames)-1])
	})
}

type exit struct {
	Code   int      `json:"code" doc:"exit code"`
	Signal string   `json:"signal,omitempty" doc:"name of the signal that ended it"`
	Stderr []string `json:"stderr" doc:"last lines of its standard error"`
}

// NewFailure shows an error, of a call or of the command line.
func NewFailure(err error) Failure {
	var usage *UsageError
	if errors.As(err, &usage) && errdefs.ReasonOf(err) == "" {
		return Failure{Reason: "usage", Class: "invalid", Message: err.Error()}
	}
	e := local(err)
	wire := errdefs.ToProto(e)
	f := Failure{
		Reason: string(e.Reason), Class: wire.GetClass(), Message: e.Message, Path: e.Path, Hint: e.Hint,
		MayHaveRun: e.MayHaveRun || e.Ran, RetryAfter: e.RetryAfter.Seconds(), Where: whereMap(e.Where),
	}
	if e.Faults != nil {
		f.Errors, f.MoreErrors = e.Faults.List, e.Faults.More
	}
	if x := e.Exception; x != nil {
		f.Exception = &exception{x.Type, Filled(x.Bases), x.Message, x.Traceback, Filled(x.Notes), x.Details, briefly(x.Causes), briefly(x.Members)}
	}
	if x := e.Exit; x != nil {
		f.Exit = &exit{x.Code, x.Signal, Filled(x.Stderr)}
	}
	if d := e.Diagnosis; d != nil {
		f.Diagnosis = &diagnosis{Filled(d.Stack), Filled(d.Log), d.Memory, d.RunTime.Seconds()}
	}
	return f
}

// local is errdefs.Of for an error that never leaves this machine: its text is
// kept even if it has no class.
func local(err error) *errdefs.Error {
	e := errdefs.Of(err)
	var own *errdefs.Error
	if e.Reason == errdefs.Internal && !errors.As(err, &own) {
		return errdefs.New(errdefs.Internal, "%s", err.Error())
	}
	return e
}

func whereMap(w errdefs.Where) map[string]string {
	m := map[string]string{}
	for k, v := range map[string]string{
		"node": w.Node, "pool": w.Pool, "worker": w.Worker, "session": w.Session, "tool": w.Tool, "call": w.Call,
	} {
		if v != "" {
			m[k] = v
		}
	}
	return m
}

// PrintError writes err to w: as an object, or as text that starts with what happened
// and ends with what to do.
func PrintError(w io.Writer, err error, asJSON bool) {
	if err == nil {
		return
	}
	if errors.Is(err, syscall.EPIPE) && !asJSON {
		return // the reader of the output has gone
	}
	if asJSON {
		_ = JSONLine(w, ErrorDocument{NewFailure(err)}) // there is nowhere else to say it
		return
	}
	var usage *UsageError
	if errors.As(err, &usage) && errdefs.ReasonOf(err) == "" {
		_, _ = fmt.Fprintf(w, "snakepit: %s\n", Clean(err.Error()))
		return
	}
	_, _ = io.WriteString(w, ErrorText(w, err))
}

// ErrorText is an error in lines, as w can show it.
func ErrorText(w io.Writer, err error) string { return describe(local(err), newTextStyle(w)) }

// describe is an error as text, in lines.
func describe(e *errdefs.Error, p textStyle) string {
	var b strings.Builder
	b.WriteString("snakepit: " + p.bold(string(e.Reason)))
	if e.Message != "" {
		b.WriteString(": " + Clean(messageOf(e)))
	}
	if e.Path != "" && !strings.Contains(e.Message, e.Path) {
		b.WriteString(" (at " + Cell(e.Path) + ")")
	}
	b.WriteString("\n" + faultLines(e))
	if x := e.Exception; x != nil {
		b.WriteString(indent(p, ownFrames(tracebackOf(x))))
	}
	if x := e.Exit; x != nil {
		b.WriteString("  process ended with " + x.String() + "\n")
	}
	if x := e.Exit; x != nil && e.Diagnosis == nil {
		b.WriteString(indent(p, strings.Join(x.Stderr, "\n")))
	}
	if d := e.Diagnosis; d != nil {
		b.WriteString(indent(p, d.Text(d.OwnFrames())))
	}
	if w := e.Where.String(); w != "" {
		b.WriteString("  where: " + Cell(w) + "\n")
	}
	if e.MayHaveRun {
		b.WriteString("  the call may have run, wholly or partly\n")
	}
	if e.RetryAfter > 0 {
		fmt.Fprintf(&b, "  try again in %s\n", e.RetryAfter)
	}
	if e.Hint != "" {
		b.WriteString("  hint: " + Clean(e.Hint) + "\n")
	}
	return b.String()
}

// faultLines lists the faults of the arguments that the error's message doesn't name.
func faultLines(e *errdefs.Error) string {
	var b strings.Builder
	faults := errdefs.FaultsOf(e)
	for i, fault := range faults.List {
		if i > 0 || !strings.Contains(e.Message, fault.Detail) {
			b.WriteString("  at " + Cell(fault.Path) + ": " + Clean(continued(fault.Detail)) + "\n")
		}
	}
	if faults.More {
		b.WriteString("  there may be more faults\n")
	}
	return b.String()
}

// continued marks the further lines of a text that a tool or its caller has chosen, so that they
// can't pass for lines of the program.
func continued(text string) string { return strings.ReplaceAll(text, "\n", "\n  | ") }

func messageOf(e *errdefs.Error) string {
	if e.Exception == nil && e.Where.Tool == "" {
		return e.Message
	}
	return continued(e.Message)
}

// tracebackOf marks the further lines of the messages that a traceback quotes.
func tracebackOf(x *errdefs.Exception) string {
	var pairs []string
	for _, quoted := range append([]*errdefs.Exception{x}, x.Causes...) {
		if strings.Contains(quoted.Message, "\n") {
			pairs = append(pairs, ": "+quoted.Message, ": "+continued(quoted.Message))
		}
	}
	return strings.NewReplacer(pairs...).Replace(x.Traceback)
}

// ownLine matches what only describe may begin a line with. A traceback's notes and file names can
// have line breaks too.
var ownLine = regexp.MustCompile(`^(snakepit:|hint:|where:|the call may have run|try again in|process ended with)`)

// indent shows foreign text below an error's first line.
func indent(p textStyle, text string) string {
	text = strings.TrimRight(text, "\n")
	if text == "" {
		return ""
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		if ownLine.MatchString(line) {
			line = "| " + line
		}
		b.WriteString("  " + p.dim(Clean(strings.TrimRight(line, "\n"))) + "\n")
	}
	return b.String()
}

// textStyle colours text, or doesn't.
type textStyle struct{ on bool }

// newTextStyle paints on terminals alone, and not where NO_COLOR is set.
func newTextStyle(w io.Writer) textStyle {
	return textStyle{IsTerminal(w) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"}
}

func (p textStyle) bold(s string) string { return p.wrap("1", s) }

func (p textStyle) dim(s string) string { return p.wrap("2", s) }

func (p textStyle) wrap(code, s string) string {
	if !p.on {
		return s
	}
	return "\x1b[" + code + "m" + s + "\x1b[0m"
}

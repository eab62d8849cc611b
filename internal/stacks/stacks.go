package stacks

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const maxStacks = 2000

var (
	framePattern  = regexp.MustCompile(`^\s*File "(.*)", line (\d+|\?+) in (.*)$`)
	escapePattern = regexp.MustCompile(`\\(x[0-9a-f]{2}|u[0-9a-f]{4}|U[0-9a-f]{8})`)
)

// Parse finds faulthandler's stacks among other lines. The first stack may lack its heading.
func Parse(lines []string) (all []driver.Stack) {
	for _, line := range lines {
		if thread, begins := strings.CutSuffix(line, " (most recent call first):"); begins {
			all = append(all, driver.Stack{Thread: thread})
		}
		m := framePattern.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		if len(all) == 0 {
			all = append(all, driver.Stack{})
		}
		n, _ := strconv.Atoi(m[2]) // zero: Python doesn't know it
		last := &all[len(all)-1]
		last.Frames = append(last.Frames, errdefs.Frame{File: unescape(m[1]), Line: n, Function: unescape(m[3])})
	}
	for _, s := range all {
		slices.Reverse(s.Frames)
	}
	return all
}

// unescape restores the characters that faulthandler has escaped because they aren't ASCII.
func unescape(text string) string {
	return escapePattern.ReplaceAllStringFunc(strings.ToValidUTF8(text, "?"), func(escape string) string {
		r, _ := strconv.ParseInt(escape[2:], 16, 32) // the pattern has checked it
		return string(rune(r))
	})
}

// OfTool picks the frames of a call from the stacks of all threads. It returns nil if no thread is
// known to run the call. It takes the thread that runs a function with the tool's name, and prefers the
// thread that has crashed. If alone is set, the worker has no other call, so any thread in a tool will do.
func OfTool(all []driver.Stack, tool string, alone bool) (frames []errdefs.Frame) {
	for _, s := range all {
		named := slices.ContainsFunc(s.Frames, func(f errdefs.Frame) bool { return f.Function == tool && !f.IsSDK() })
		crashed := strings.HasPrefix(s.Thread, "Current thread") && !IsIdle(s)
		switch {
		case crashed && (named || alone):
			return Trim(s.Frames)
		case named, alone && slices.ContainsFunc(s.Frames, startsTool):
			frames = Trim(s.Frames)
		}
	}
	return frames
}

func startsTool(f errdefs.Frame) bool {
	return f.IsSDK() && (f.Function == "run_tool" || f.Function == "run_async_tool" || f.Function == "_call")
}

// Trim removes the frames that lead to a tool, and the SDK's frames.
func Trim(frames []errdefs.Frame) []errdefs.Frame {
	if start := slices.IndexFunc(frames, startsTool); start >= 0 {
		frames = frames[start+1:]
	}
	return slices.DeleteFunc(slices.Clone(frames), errdefs.Frame.IsSDK)
}

// IsIdle reports whether a thread runs neither a tool nor any code of the adapter.
func IsIdle(s driver.Stack) bool {
	return s.Call == "" && !slices.ContainsFunc(s.Frames, func(f errdefs.Frame) bool { return startsTool(f) || !f.IsLibrary() })
}

// ToWire converts stacks.
func ToWire(all []driver.Stack) *snakepitv1.StacksResponse {
	r := &snakepitv1.StacksResponse{}
	for _, s := range all {
		r.Stacks = append(r.Stacks, &snakepitv1.Stack{Thread: s.Thread, Call: s.Call, Frames: errdefs.FramesToProto(s.Frames), TimeUs: errdefs.Microseconds(s.Time)})
	}
	return r
}

// FromWire is the inverse of [ToWire], for up to 2,000 stacks.
func FromWire(r *snakepitv1.StacksResponse) (all []driver.Stack) {
	for _, s := range r.GetStacks()[:min(len(r.GetStacks()), maxStacks)] {
		all = append(all, driver.Stack{
			Thread: names.Cut(s.GetThread()), Call: names.Cut(s.GetCall()), Frames: errdefs.FramesOf(s.GetFrames()), Time: errdefs.Duration(s.GetTimeUs()),
		})
	}
	return all
}

package plugin

import (
	"slices"
	"strings"
	"sync"
)

// faulthandler's lines. It writes the frames of a stack from the most recent one on, and at most 100.
const (
	stackHeading   = " (most recent call first):"
	framePrefix    = `  File "`
	maxStackFrames = 100
)

// mainStack picks the stack of a Python process's main thread from what faulthandler writes. Other lines may
// stand between the frames. A stack counts as whole once the next has begun.
type mainStack struct {
	mu       sync.Mutex // guards the fields below
	hasBegun bool
	before   []string
	open     []string // the frames since the last heading; nil before the first heading
	whole    []string // the frames of the main thread's last whole stack
}

func (m *mainStack) take(line string) {
	isHeading, isFrame := strings.HasSuffix(line, stackHeading), strings.HasPrefix(line, framePrefix)
	if !isHeading && !isFrame {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case !m.hasBegun:
	case isHeading:
		if isOfMainThread(m.open) {
			m.whole = m.open
		}
		m.open = []string{}
	case m.open != nil && len(m.open) < maxStackFrames:
		m.open = append(m.open, line)
	}
}

// begin makes take heed stacks, and reports false if it does so already. before are the last lines of the
// process, which the repeated stacks will push out of its log.
func (m *mainStack) begin(before []string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.hasBegun {
		return false
	}
	m.hasBegun, m.before = true, before
	return true
}

// report returns the lines before the stack, a heading and the frames; empty: there is no whole stack.
func (m *mainStack) report() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.whole) == 0 {
		return nil
	}
	return slices.Concat(m.before, []string{"Stack of the main thread" + stackHeading}, m.whole)
}

func isOfMainThread(frames []string) bool {
	return len(frames) > 0 && !strings.HasSuffix(frames[len(frames)-1], " in _bootstrap")
}

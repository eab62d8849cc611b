package interpreter

import (
	"github.com/snakepit-go/snakepit/proto/values"
)

// Result is what a cell has done.
type Result struct {
	Stdout string `json:"stdout"`
	Stderr string `json:"stderr"`
	// Value is the last expression as a notebook shows it; empty: the cell has none, or it's None.
	Value string `json:"value" snakepit:"omitzero"`
	// Data is that value itself if it consists of numbers, texts, lists and dicts; else nil.
	Data   any           `json:"data"`
	Images []values.File `json:"images"` // PNG, JPEG or GIF
	Files  []FileEntry   `json:"files"`  // those that are new or changed
	Error  *CellError    `json:"error"`  // nil: the cell has run to its end

	// Cell is its number in the session. 1 says that it began without variables: the session is new, was reset or has
	// expired. The number of a cell that is undone is used again.
	Cell      int      `json:"cell"`
	State     State    `json:"state"`
	NotKept   []string `json:"not_kept"`   // variables and files that couldn't be restored, and are gone
	LostCalls int      `json:"lost_calls"` // with Lost: at least so many earlier calls are missing
	// PreviousRolledBack says that the cell before was stopped without a result, as by a cancel, and is undone.
	PreviousRolledBack bool     `json:"previous_rolled_back"`
	Truncated          bool     `json:"truncated"` // a part of the output, the value, the images or the files is left out
	Notes              []string `json:"notes"`     // sentences for people and models about all of that

	// Outputs has all that the cell has written and shown, in order. The pictures among them are also in Images.
	Outputs []Output `json:"outputs,omitzero"`
}

// Output is one thing that a cell has written or shown.
type Output struct {
	Type string `json:"type"` // stdout, stderr, display, or value for the last expression
	// Bundle has its forms by their media types, such as text/plain, text/html and image/png. JSON is given as
	// its text, and binary data in base64. The cell has written them, so HTML and SVG may have scripts.
	Bundle map[string]string `json:"bundle"`
}

// State says what has become of a session's variables.
type State string

// The states.
const (
	Kept       State = "kept"        // they are as the cell has left them
	RolledBack State = "rolled_back" // they are as before the cell; its files and the effects of its host tools stay
	Restored   State = "restored"    // as Kept, but they were loaded from a checkpoint first
	Lost       State = "lost"        // what earlier calls did to them is missing
)

// CellError says why a cell hasn't run to its end. Its texts are the cell's own, so treat them as a user's.
type CellError struct {
	Type      string `json:"type"` // the exception's class, or Timeout, or Crash
	Message   string `json:"message"`
	Traceback string `json:"traceback"` // for Timeout, the lines that were running; empty for Crash
}

// Error implements error.
func (e *CellError) Error() string { return e.Type + ": " + e.Message }

// Err returns Error as an error, which is nil if the cell has run to its end.
func (r Result) Err() error {
	if r.Error == nil {
		return nil
	}
	return r.Error
}

// FileEntry is a file in a session's folder.
type FileEntry struct {
	Name string `json:"name"` // its path below the folder. A cell has chosen it, so it needn't be safe to use elsewhere
	Size int64  `json:"size"`
}

// Variable is a variable, function or module of a session.
type Variable struct {
	Name    string `json:"name"`
	Type    string `json:"type"`
	Summary string `json:"summary"` // its shape, its length or a short value
}

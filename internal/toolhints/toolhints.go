// Package toolhints reads what the author of a tool says about it: its title, whether it changes
// anything, and whether it stands for a resource or a prompt of MCP.
//
// The hints are a keyword of the tool's input schema. Every release stores and forwards that schema
// unchanged, so the hints survive the registries, snapshots and hosts of older versions.
package toolhints

import (
	"encoding/json"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Keyword is the member of an input schema that has the hints.
const Keyword = "x-snakepit"

// Kind says what a tool stands for.
type Kind string

// The kinds. Only MCP offers those other than Tool.
const (
	Tool       Kind = ""
	Resource   Kind = "resource"
	Prompt     Kind = "prompt"
	Completion Kind = "completion"
)

// Hints are an author's claims. Nothing checks that they are true.
type Hints struct {
	Title       string `json:"title"`       // a name for people; may be empty
	ReadOnly    bool   `json:"read_only"`   // the tool changes nothing
	Destructive *bool  `json:"destructive"` // it may delete or overwrite; nil: unknown
	OpenWorld   *bool  `json:"open_world"`  // it reaches outside systems, such as the web; nil: unknown
	Task        bool   `json:"task"`        // MCP clients may run it as a task
	Cell        bool   `json:"cell"`        // it runs the cells of builtin:interpreter

	// These declare a schedule. Every is in seconds.
	Cron  string  `json:"cron"`
	Zone  string  `json:"zone"`
	Every float64 `json:"every"`
	// MaxRunning bounds the tool's running stored jobs on all nodes together; zero: nothing does.
	MaxRunning int `json:"max_running"`

	Kind      Kind   `json:"kind"`
	URI       string `json:"uri"`       // of a resource: its address, or a template of RFC 6570
	MediaType string `json:"mime_type"` // of a resource; empty: its content decides
	Completes string `json:"completes"` // of a completion: the tool of the prompt or the resource
	Argument  string `json:"argument"`  // of a completion: the parameter of that tool
}

// Of returns the hints of a tool. A tool without hints, or with malformed hints, has the zero value.
func Of(t driver.Tool) Hints {
	if !strings.Contains(t.InputSchema, `"`+Keyword+`"`) {
		return Hints{}
	}
	var schema struct {
		Hints Hints `json:"x-snakepit"`
	}
	if json.Unmarshal([]byte(t.InputSchema), &schema) != nil {
		return Hints{}
	}
	return schema.Hints
}

package doctor

import (
	"encoding/json"
	"strings"

	"github.com/snakepit-go/snakepit/host/driver"
)

// uncallablePrefix begins the $comment that the Python SDK puts into the input schema of a tool
// with a parameter that no caller can fill.
const uncallablePrefix = "can't be called: "

// uncallable reports each tool that refuses every call.
func (d Doctor) uncallable(tools []driver.Tool) {
	for _, t := range tools {
		var schema struct {
			Comment string `json:"$comment"`
		}
		err := json.Unmarshal([]byte(t.InputSchema), &schema)
		if err == nil && strings.HasPrefix(schema.Comment, uncallablePrefix) {
			d.report(Warning, "tools", t.Name+" "+schema.Comment, "change the parameter's hint, or give it a default")
		}
	}
}

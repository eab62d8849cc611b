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
		if why := whyUncallable(t); why != "" {
			d.report(Warning, "tools", t.Name+" "+why, "change the parameter's hint, or give it a default")
		}
	}
}

// whyUncallable is empty for a tool that can be called.
func whyUncallable(t driver.Tool) string {
	var schema struct {
		Comment string `json:"$comment"`
	}
	if json.Unmarshal([]byte(t.InputSchema), &schema) != nil || !strings.HasPrefix(schema.Comment, uncallablePrefix) {
		return ""
	}
	return schema.Comment
}

package doctor

import (
	"encoding/json"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// These begin the $comment that the Python SDK puts into the input schema of a tool with a
// parameter that no caller can fill, or with a constraint that can't be checked.
const (
	uncallablePrefix    = "can't be called: "
	partlyCheckedPrefix = "ignores a part of the hint of "
)

// hints reports each tool that refuses every call, or takes more than its hints say.
func (d Doctor) hints(tools []driver.Tool) {
	for _, t := range tools {
		switch comment := commentOf(t); {
		case strings.HasPrefix(comment, uncallablePrefix):
			d.report(Warning, "tools", t.Name+" "+comment, "change the parameter's hint, or give it a default")
		case strings.HasPrefix(comment, partlyCheckedPrefix):
			d.report(Warning, "tools", t.Name+" "+comment, "correct the hint; `snakepit logs` or log_level: warn shows which part")
		}
	}
}

func commentOf(t driver.Tool) string {
	var schema struct {
		Comment string `json:"$comment"`
	}
	_ = json.Unmarshal([]byte(t.InputSchema), &schema) // a tool without a schema has no comment
	return schema.Comment
}

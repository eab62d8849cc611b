package tooltypes_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

func TestATextIsTheFirstValueThatItsTypeAllows(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kinds, text, want, withShorthand string }{
		{"int str", "3", `"3"`, `"3"`},
		{"any", "null", `"null"`, `"null"`},
		{"bool enum", "on", `"on"`, `"on"`},
		{"int", " 010 ", "10", "10"},
		{"int", "+123456789012345678901234567890", "123456789012345678901234567890", "123456789012345678901234567890"},
		{"int", "1_000", `"1_000"`, "1000"},
		{"int", "0x10", `"0x10"`, "16"},
		{"int", "inf", `"inf"`, `"inf"`},
		{"float", "1.0", "1.0", "1.0"},
		{"float", "+.5", "0.5", "0.5"},
		{"float", "1e400", `"1e400"`, `"1e400"`},
		{"float32", "-Infinity", "-Inf", "-Inf"},
		{"decimal", "1.10", `"1.10"`, `"1.10"`},
		{"bool int", "1", "1", "1"},
		{"bool", "1", "true", "true"},
		{"bool", "OFF", "false", "false"},
		{"bool", "Y", `"Y"`, "true"},
		{"list", "[1]", "[1]", "[1]"},
		{"list", "[1", `"[1"`, `"[1"`},
		{"int none", "null", "<nil>", "<nil>"},
		{"int none", "None", `"None"`, "<nil>"},
	} {
		as := tooltypes.TextTypeOf(unionOfKinds(c.kinds))
		for shorthand, want := range map[bool]string{false: c.want, true: c.withShorthand} {
			as.Shorthand = shorthand
			value, _ := as.Read(c.text)
			got := fmt.Sprintf("%#v", value)
			if raw, ok := value.(json.RawMessage); ok {
				got = string(raw)
			}
			if got != want {
				t.Errorf("%q as %s (shorthand: %t) is %s, want %s", c.text, c.kinds, shorthand, got, want)
			}
		}
	}
}

// unionOfKinds makes a union whose lists have texts, and whose enums have the text "on".
func unionOfKinds(kinds string) *tooltypes.Type {
	union := &tooltypes.Type{Kind: tooltypes.Union}
	for kind := range strings.FieldsSeq(kinds) {
		union.Of = append(union.Of, &tooltypes.Type{Kind: kind, Of: []*tooltypes.Type{{Kind: tooltypes.Str}}, Members: []tooltypes.Member{{Value: "on"}}})
	}
	return union
}

package gengo_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/gengo"
)

func hasCode(t *testing.T, tools []snakepit.Tool, wanted ...string) {
	t.Helper()
	code, err := gengo.Write(tools, gengo.Config{Package: "tools"})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range wanted {
		if !strings.Contains(strings.Join(strings.Fields(string(code)), " "), want) {
			t.Errorf("no %q in:\n%s", want, code)
		}
	}
}

func TestToolInGoIsTypedByItsSchema(t *testing.T) {
	schema, err := snakepit.SchemaOf[struct {
		At   time.Time
		Wait *time.Duration
		Rows []struct{ Blob []byte }
	}]()
	if err != nil {
		t.Fatal(err)
	}
	hasCode(t, []snakepit.Tool{{Name: "save", InputSchema: schema}}, "At time.Time", "Wait *time.Duration", "Rows []SaveRowsItem", "Blob []byte", "(any, error)")
}

func TestPoolsGetOwnMethodsOnlyIfTheirToolsDiffer(t *testing.T) {
	small, large := snakepit.Tool{Name: "embed", Pool: "small"}, snakepit.Tool{Name: "embed", Pool: "large"}
	hasCode(t, []snakepit.Tool{small, large}, ") Embed(")
	large.OutputSchema = `{"type":"string"}`
	hasCode(t, []snakepit.Tool{small, large}, ") SmallEmbed(", ") LargeEmbed(", `snakepit.Pool("large")`)
}

func TestNoNamePassesToAnotherValueFieldOrTool(t *testing.T) {
	schema := `{"type":"object","properties":{"_x":{},"x":{},"grade":{"type":"string","enum":["A+","A-","A","<=","<"]}}}`
	tools := []snakepit.Tool{{Name: "pick", InputSchema: schema}, {Name: "a.b"}, {Name: "a_b"}}
	hasCode(t, tools, `PickGradeA PickGrade = "A"`, `APlus PickGrade = "A+"`, `AMinus PickGrade = "A-"`, `Less PickGrade = "<"`, "XX1683 any", ") ABX")
}

func TestJobsAddOnlyMethodsThatNoToolCanName(t *testing.T) {
	tools := []snakepit.Tool{{Name: "index"}, {Name: "index_submit"}, {Name: "Index_Result"}, {Name: "job_result", Stream: true}}
	declarations := func(cfg gengo.Config) []string {
		code, err := gengo.Write(tools, cfg)
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(`(?m)^(type |func (\(c \*Client\) )?)\w+`).FindAllString(string(code), -1)
	}
	without, added := declarations(gengo.Config{Package: "tools"}), ""
	for _, d := range declarations(gengo.Config{Package: "tools", Jobs: true}) {
		if !slices.Contains(without, d) {
			added += strings.TrimPrefix(d, "func (c *Client)")
		}
	}
	const want = " IndexResult_Submit IndexResult_Result IndexResult_Args Index_Submit Index_Result Index_Args" +
		" IndexSubmit_Submit IndexSubmit_Result IndexSubmit_Args JobResult_Submit JobResult_Result JobResult_Args jobOf jobArgs jobResult"
	if added != want {
		t.Errorf("added%s", added)
	}
}

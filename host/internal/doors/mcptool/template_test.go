package mcptool_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

func TestTheMostSpecificTemplateServesAURI(t *testing.T) {
	t.Parallel()
	var all []*mcptool.Template
	for _, text := range []string{"", "{a}{b}:", "g://d/{+p}", "g://d/{p}", "g://d/{p}.json", "g://d/{+p}/meta", "g://d/%C3%A4", "q://s{?a}", "q://s{?b}", "o://x{/p}"} {
		template, err := mcptool.NewTemplate(text)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, template)
	}
	for uri, want := range map[string]string{
		"g://d/a.json":      "g://d/{p}.json map[p:a]",
		"g://d/a/b/meta":    "g://d/{+p}/meta map[p:a/b]",
		"g://d/a/b":         "g://d/{+p} map[p:a/b]",
		"g://d/@:+()',é%20": "g://d/{p} map[p:@:+()',é ]",
		"g://d/ä":           "g://d/%C3%A4 map[]",
		"g://d/%ff":         "must be UTF-8",
		"q://s?b=1&b=@":     "q://s{?b} map[] map[b:[1 @]]",
		"q://s?c=1":         `no query parameter "c"`,
		"o://x/y":           "map[p:y]",
	} {
		template := mcptool.MostSpecific(all, uri)
		path, query, err := template.Values(uri)
		if got := fmt.Sprint(template, path, query, err); !strings.Contains(got, want) {
			t.Errorf("%s: %s", uri, got)
		}
	}
}

func TestTextsBecomeTheirParametersTypes(t *testing.T) {
	t.Parallel()
	tool := driver.Tool{InputSchema: `{"properties":{"n":{"type":"integer"},"b":{"type":"boolean"},"s":{"type":"string"},
		"e":{"enum":["a"]},"d":{"type":"string","format":"date"},"l":{"type":"array","items":{"type":"string"}},
		"o":{"type":"array","items":{"type":"object"}},"m":{"enum":[1,"x"]}}}`}
	template, err := mcptool.NewTemplate("q://s{?n,b,s,e,d,l,o,m}")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"n=&b=&s=&e=&d=&l=": `{"s":""}`,
		"b=True&s=True&n=1": `{"b":true,"n":1,"s":"True"}`,
		"l=1&l=2":           `{"l":["1","2"]}`,
		"l=1":               `{"l":["1"]}`,
		`l=["a"]`:           `{"l":["a"]}`,
		"n=1&n=2":           "takes one value",
		"s=c++%20a,b;c":     `{"s":"c++ a,b;c"}`,
		"l=a,b%2Cc&l=d":     `{"l":["a","b,c","d"]}`,
		`o={"a":1,"b":2}`:   `{"o":[{"a":1,"b":2}]}`,
		"n=007":             `{"n":7}`,
		"n=+.5":             `{"n":0.5}`,
		"m=1":               `{"m":1}`,
		"m=x":               `{"m":"x"}`,
	} {
		_, query, _ := template.Values("q://s?" + text)
		arguments, refusal := mcptool.QueryArguments(tool, query)
		got, err := json.Marshal(arguments)
		if err != nil || !strings.Contains(fmt.Sprint(string(got), refusal), want) {
			t.Errorf("%s: %s, %v", text, got, refusal)
		}
	}
}

func TestAnOutputHasNoFormatAndNoPattern(t *testing.T) {
	t.Parallel()
	got := fmt.Sprint(mcptool.OutputSchema(driver.Tool{OutputSchema: `{"properties":{"format":{"type":"string","format":"uri","pattern":"(?i)a"}}}`}))
	if !strings.Contains(got, "format:map[type:string]") {
		t.Error(got)
	}
}

func TestAMisfitNamesItsField(t *testing.T) {
	t.Parallel()
	most := 5.0
	form, err := (&jsonschema.Schema{Properties: map[string]*jsonschema.Schema{"n": {Maximum: &most}}}).Resolve(nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := mcptool.Misfit(form.Validate(map[string]any{"n": 9.1})); got != `in the field "n", 9.1 is greater than 5` {
		t.Error(got)
	}
}

package gengo_test

import (
	"fmt"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/gengo"
)

func TestClassesThatOnlyAnUnsentFieldTellsApartGetAWarning(t *testing.T) {
	t.Parallel()
	const class = `{"kind":"struct","name":"C%[1]d","fields":[{"key":"k","default":%[3]q,"type":{"kind":"enum","of":[{"kind":%[2]q}],"members":[{"value":"%[1]d"}]}}]}`
	const types = `{"args":{"kind":"struct","fields":[{"key":"v","type":{"kind":"union","of":[%s,%s]}}]},"result":{"kind":"none"}}`
	for tag, want := range map[[2]string]int{{"str", "other"}: 0, {"int", ""}: 0, {"int", "other"}: 1} {
		tool := snakepit.Tool{Name: "put", Types: fmt.Sprintf(types, fmt.Sprintf(class, 1, tag[0], tag[1]), fmt.Sprintf(class, 2, tag[0], tag[1]))}
		if got := gengo.Warnings([]snakepit.Tool{tool}); len(got) != want {
			t.Errorf("%v: got %q", tag, got)
		}
	}
}

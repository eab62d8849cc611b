package values_test

import (
	"encoding/json"
	"testing"

	"github.com/snakepit-go/snakepit/proto/values"
)

func TestCalendarValuesReadTheJSONThatTheyWrite(t *testing.T) {
	t.Parallel()
	const text = `{"Day":"2024-02-29","At":"12:30:00.500000+01:00","Naive":"2024-02-29T12:30:00.5"}`
	var v struct {
		Day   values.Date
		At    values.Clock
		Naive values.NaiveTime
	}
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	if again, err := json.Marshal(v); err != nil || string(again) != text {
		t.Errorf("got %s, error %v", again, err)
	}
	for _, wrong := range []string{`{"Day":"2023-02-29"}`, `{"At":"noon"}`, `{"Naive":"2024-02-29T12:30:00Z"}`} {
		if json.Unmarshal([]byte(wrong), &v) == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
}

package jobargs

import (
	"strings"
	"testing"
)

const (
	closed  = `{"properties": {"userId": {}, "n": {}}, "required": ["userId"], "additionalProperties": false, "x-snakepit": {"synonyms": {"user_id": "userId"}}}`
	open    = `{"properties": {"userId": {}}, "required": ["userId"], "additionalProperties": true, "x-snakepit": {"synonyms": {"user_id": "userId"}}}`
	narrow  = `{"properties": {"userId": {}}, "required": ["userId"], "additionalProperties": false}`
	loosely = `{"properties": {"n": {}}, "required": ["n"]}`
)

func TestParametersRefuseUnknownAndMissingNames(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		schema, given string
		fits          bool
	}{
		{closed, "userId n", true},
		{closed, "user_id", true},
		{closed, "n", false},
		{closed, "userId m", false},
		{open, "user_id m", true},
		{open, "m", false},
		{loosely, "m", true},
		{"", "m", true},
	} {
		if err := ParametersOf(c.schema).checkNames(strings.Fields(c.given)); (err == nil) != c.fits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestParametersKnowWhetherTheyTakeAllEarlierCalls(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		before, after string
		takesAll      bool
	}{
		{closed, closed, true},
		{closed, open, true},
		{narrow, closed, true},
		{closed, loosely, true},
		{open, closed, false},
		{closed, narrow, false},
		{loosely, open, false},
	} {
		if got := ParametersOf(c.after).TakesAllOf(ParametersOf(c.before)); got != c.takesAll {
			t.Errorf("%+v", c)
		}
	}
}

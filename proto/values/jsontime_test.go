package values_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/proto/values"
)

func TestTimesInJSONAreThoseOfRFC3339(t *testing.T) {
	t.Parallel()
	moment := func(text string) values.Ext { return values.Ext{Code: 2, Data: []byte(text)} }
	clock := func(text string) values.Ext { return values.Ext{Code: 4, Data: []byte(text)} }
	zoned := moment("2024-02-29T12:30:00+01:00[Europe/Berlin]")
	column := values.Column{Name: "at", Type: "datetime64[s, Europe/Berlin]", Values: values.Array{DType: "<M8[s]", Shape: []int{1}, Data: make([]byte, 8)}}
	for _, c := range []struct {
		value any
		want  string
	}{
		{zoned, `"2024-02-29T12:30:00+01:00"`},
		{moment("2024-07-01T12:30:00.5[Europe/Berlin]"), `"2024-07-01T12:30:00.500000+02:00"`},
		{moment("2024-02-29T12:30:00Z"), `"2024-02-29T12:30:00Z"`},
		{moment("2024-02-29T12:30:00.500000"), `"2024-02-29T12:30:00.5"`},
		{moment("1890-01-01T12:00:00+00:53:28[Europe/Berlin]"), `"1890-01-01T12:00:32+00:54"`},
		{moment("0001-01-01T00:00:00-04:56:02"), `"0001-01-01T00:00:02-04:56"`},
		{moment("9999-12-31T23:59:59+00:00:30"), `"9999-12-31T23:59:29Z"`},
		{clock("12:30:00+01:00[Europe/Berlin]"), `"12:30:00+01:00"`},
		{clock("12:30:00[Europe/Berlin]"), `"12:30:00"`},
		{clock("23:59:40+00:53:28"), `"00:00:12+00:54"`},
		{values.Map{{Key: zoned, Value: values.Tuple{zoned}}}, `{"2024-02-29T12:30:00+01:00":["2024-02-29T12:30:00+01:00"]}`},
		{values.Map{{Key: clock("12:30:00[Europe/Berlin]"), Value: 1}}, `{"12:30:00":1}`},
		{
			values.Map{{Key: zoned, Value: 1}, {Key: moment("2024-02-29T12:30:00+01:00[Europe/Paris]"), Value: 2}},
			`{"$map":[["2024-02-29T12:30:00+01:00",1],["2024-02-29T12:30:00+01:00",2]]}`,
		},
		{values.Table{Kind: "pandas", Index: []values.Column{column}, Columns: []values.Column{column}}, `{"at":{"1970-01-01T01:00:00+01:00":"1970-01-01T01:00:00+01:00"}}`},
	} {
		data := encode(t, c.value)
		var raw json.RawMessage
		got, err := values.ToJSON(data)
		if err != nil || values.Decode(data, &raw) != nil || string(got) != c.want || string(raw) != c.want {
			t.Errorf("got %s and %s, error %v; want %s", got, raw, err, c.want)
		}
	}
}

func TestTimeKeepsItsZoneInGo(t *testing.T) {
	t.Parallel()
	var got time.Time
	err := values.Decode(encode(t, values.Ext{Code: 2, Data: []byte("2024-02-29T12:30:00+01:00[Europe/Berlin]")}), &got)
	if err != nil || got.Location().String() != "Europe/Berlin" || got.Hour() != 12 {
		t.Errorf("got %v, error %v", got, err)
	}
}

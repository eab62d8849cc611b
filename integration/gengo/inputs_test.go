//go:build integration && unix

package gengo_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/gengo/testdata/hints"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// meeting returns arguments of the tool minutes whose meeting has the required fields, and then more.
func meeting(more string) string {
	return `{"meeting":{"startedAt":"2024-02-29T12:00:00Z","chairName":null,` + more + `}}`
}

// post calls the tool minutes by its HTTP route.
func post(t *testing.T, url, token, body string) (status int, answer []byte) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url+"/v1/tools/minutes", strings.NewReader(body))
	must(t, err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer func() { must(t, response.Body.Close()) }()
	answer, err = io.ReadAll(response.Body)
	must(t, err)
	return response.StatusCode, answer
}

func faultPaths(err error) (paths []string) {
	for _, fault := range errdefs.FaultsOf(err).List {
		paths = append(paths, fault.Path)
	}
	return paths
}

func TestArgumentsOfAJobThatAToolSubmittedKeepEverySpelling(t *testing.T) {
	sp := startWithJobs(t)
	ctx, c := t.Context(), hints.New(sp)
	sent := hints.Meeting{
		StartedAt: noon(), ChairName: new("bo"), Room: &hints.Room{Floor: new(2)}, Votes: map[string][]int{"a": {1}}, Size: &[2]int{2, 3},
		Turns:  []hints.SpeechOrPause{{Speech: &hints.Speech{TurnType: hints.SpeechTurnTypeSpeech, SpeakerName: new("ann")}}},
		Agenda: &hints.Agenda{FirstItem: new("tea")}, Ticket: &hints.Ticket{ID: new(1), External: new(2)},
	}
	id, err := c.SubmitMinutes(ctx, hints.SubmitMinutesArgs{Meeting: sent})
	must(t, err)
	args, err := c.Minutes_Args(ctx, id)
	must(t, err)
	equal(t, args, hints.MinutesArgs{Meeting: sent, Seat: &hints.Seat{RowNumber: new(4)}, MaxWords: new(5)})
	first, err := c.Minutes_Result(ctx, id)
	must(t, err)
	again, err := c.Minutes(ctx, args)
	must(t, err)
	equal(t, again, first)

	naive := map[string]any{"meeting": map[string]any{"startedAt": values.NaiveTime{Time: noon()}, "chairName": nil, "turns": []any{}}}
	job, err := snakepit.Submit(ctx, sp, "minutes", naive, snakepit.Plan{})
	must(t, err)
	_, err = c.Minutes_Args(ctx, job.ID)
	fails(t, err, "without a zone")
}

func TestDecodedInputMeansWhatItMeansToTheHTTPRoute(t *testing.T) {
	data := t.TempDir()
	sp := startIn(t, data, "http_listen=127.0.0.1:0")
	token, err := access.Create(data+"/tokens", access.Token{Name: "test", Role: "call"})
	must(t, err)
	for _, body := range []string{
		meeting(`"turns":[]`),
		meeting(`"turns":[],"unknown":1,"room":null`),
		`{"meeting":{"started_at":"2024-02-29T12:00:00Z","chair_name":"bo","turns":[]},"max_words":5,"seat":{"row":4}}`,
		meeting(`"turns":[{"turn_type":"speech","speaker_name":"ann"},{"turnType":"pause"}]`),
		meeting(`"turns":[{"turnType":"speech","speaker_name":"bo","speakerName":"ann"}]`),
		meeting(`"turns":[],"room":{"storey":3}`),
		meeting(`"turns":[],"room":{"storey":3,"level":2}`),
		meeting(`"turns":[],"ticket":{"_id":1,"id":2}`),
		`{"meeting":{"started_at":"2024-02-29T12:00:00Z","chair_name":null,"turns":[],"ticket":{"id":1,"external":2}}}`,
		meeting(`"turns":[],"ticket":{"id":1}`),
		meeting(`"turns":[],"agenda":{"first_item":"tea"}`),
		meeting(`"turns":[],"agenda":{"firstItem":"tea"}`),
		meeting(`"turns":[],"agenda":{"first":"tea"}`),
	} {
		var args hints.MinutesArgs
		must(t, values.UnmarshalInput([]byte(body), &args))
		got, err := hints.New(sp).Minutes(t.Context(), args)
		must(t, err)
		status, answer := post(t, sp.URL(), token, body)
		var want string
		if status != http.StatusOK || json.Unmarshal(answer, &want) != nil || got != want {
			t.Errorf("%s\nGo:    %s\nroute: %d %s", body, got, status, answer)
		}
	}

	for body, paths := range map[string]string{
		`{}`:                                     "$.meeting",
		`null`:                                   "$.meeting",
		`{"meeting":null}`:                       "$.meeting",
		`{"Meeting":{}}`:                         "$.meeting",
		`{"meeting":{}}`:                         "$.meeting.startedAt $.meeting.turns $.meeting.chairName",
		meeting(`"turns":[1,null]`):              "$.meeting.turns[0] $.meeting.turns[1]",
		meeting(`"turns":[{"turnType":"song"}]`): "$.meeting.turns[0]",
		meeting(`"turns":[{"turnType":"speech","speakerName":1}]`):      "$.meeting.turns[0].speakerName",
		meeting(`"turns":[],"votes":{"a b":[1,null,"x"]}`):              `$.meeting.votes["a b"][1] $.meeting.votes["a b"][2]`,
		meeting(`"turns":[],"size":[1]`):                                "$.meeting.size",
		`{"meeting":{"started_at":"soon","chairName":null,"turns":[]}}`: "$.meeting.started_at",
		meeting(`"turns":[]},"MaxWords":5,"seat":{`):                    "$.maxWords",
		meeting(`"turns":[]},"maxwrds":5,"seat":{`):                     "$.maxwrds",
		meeting(`"turns":[]},"seat":{"rwo":1`):                          "$.seat.rwo",
	} {
		err := values.UnmarshalInput([]byte(body), new(hints.MinutesArgs))
		equal(t, strings.Join(faultPaths(err), " "), paths)
		status, answer := post(t, sp.URL(), token, body)
		if got := errdefs.HTTPStatus(err); got != status || got != http.StatusUnprocessableEntity {
			t.Errorf("%s\nGo:    %d %v\nroute: %d %s", body, got, err, status, answer)
		}
	}
}

func TestTimeWithoutAZoneIsRefusedAsSuch(t *testing.T) {
	t.Parallel()
	err := values.UnmarshalInput([]byte(`{"meeting":{"startedAt":"2026-03-01T10:00:00.5","chairName":null,"turns":[]}}`), new(hints.MinutesArgs))
	if err == nil || !strings.Contains(err.Error(), "has no zone") {
		t.Errorf("got %v", err)
	}
}

func TestFaultsOfAnInputAreBounded(t *testing.T) {
	t.Parallel()
	many := errdefs.FaultsOf(values.UnmarshalInput([]byte(`{"v":[`+strings.Repeat("1,", 99)+`1]}`), new(hints.EchoListArgs)))
	equal(t, []any{len(many.List), many.More}, []any{50, true})
	deep := strings.Repeat(`{"children":[],"twin":`, 200) + "null" + strings.Repeat("}", 200)
	fails(t, values.UnmarshalInput([]byte(deep), new(hints.Tree)), "nested deeper than")
	long := faultPaths(values.UnmarshalInput([]byte(meeting(`"turns":[],"votes":{"`+strings.Repeat("a", 1<<20)+`":[""]}`)), new(hints.MinutesArgs)))
	equal(t, long, []string{`$.meeting.votes["` + strings.Repeat("a", 64) + `"][0]`})
}

func TestInputKeepsLargeIntegersAndReadsWhatEncodingJSONWrites(t *testing.T) {
	t.Parallel()
	var anything hints.EchoAnyArgs
	must(t, values.UnmarshalInput([]byte(`{"v":{"id":9007199254740993}}`), &anything))
	equal[any](t, anything.V, map[string]any{"id": int64(9007199254740993)})
	stored, err := json.Marshal(hints.EchoListArgs{})
	must(t, err)
	must(t, values.UnmarshalInput(stored, new(hints.EchoListArgs)))
	var outer struct {
		hints.EchoIntArgs

		Note string `json:"note"`
	}
	must(t, json.Unmarshal([]byte(`{"v":1,"note":"x"}`), &outer))
	equal(t, outer.Note, "x")
}

func TestInputRefusesMalformedJSONAsInvalidArguments(t *testing.T) {
	t.Parallel()
	for _, body := range []string{``, `{"v":`, `[]`} {
		err := values.UnmarshalInput([]byte(body), new(hints.EchoIntArgs))
		equal(t, []any{errdefs.HTTPStatus(err), faultPaths(err)}, []any{422, []string{"$"}})
	}
}

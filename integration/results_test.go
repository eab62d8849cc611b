//go:build integration && linux

package integration_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func accounts(t *testing.T, set ...string) doors {
	t.Helper()
	p := newPlace(t)
	return doors{p, observe(t, p.serve(t, p.adapter(t, "accounts.py"), append(knobs(set...), "--workers", "1", "-o", "json")...))}
}

// wantOverMCP calls a tool in the revision of MCP that needs no handshake.
func (d doors) wantOverMCP(t *testing.T, token, tool, arguments, want string) {
	t.Helper()
	const meta = `{"io.modelcontextprotocol/protocolVersion":"2026-07-28","io.modelcontextprotocol/clientCapabilities":{}}`
	const headers = "Accept: application/json, text/event-stream|Mcp-Protocol-Version: 2026-07-28|Mcp-Method: tools/call|Mcp-Name: "
	body := fmt.Sprintf(`{"jsonrpc":"2.0","id":2,"method":"tools/call","params":{"name":%q,"arguments":%s,"_meta":%s}}`, tool, arguments, meta)
	d.want(t, token, "POST /mcp "+body, headers+tool, want)
}

// overStdio calls a tool through `snakepit mcp`, and returns the answer.
func (d doors) overStdio(t *testing.T, tool string) string {
	t.Helper()
	cmd := d.command(t.Context(), "mcp")
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = in.Close(), cmd.Wait() }()
	answers := bufio.NewScanner(out)
	send := func(line string) {
		if _, err := fmt.Fprintln(in, line); err != nil {
			t.Fatal(err)
		}
	}
	send(`{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-06-18","capabilities":{},"clientInfo":{"name":"test","version":"1"}}}`)
	answers.Scan()
	send(`{"jsonrpc":"2.0","method":"notifications/initialized"}`)
	send(fmt.Sprintf(`{"jsonrpc":"2.0","id":2,"method":"tools/call","params":{"name":%q}}`, tool))
	for answers.Scan() {
		if strings.Contains(answers.Text(), `"id":2`) {
			break
		}
	}
	return answers.Text()
}

func TestEveryDoorGivesTheDeclaredFields(t *testing.T) {
	t.Parallel()
	d := accounts(t)
	token := d.token(t, "shop")
	const ann = `{"first_name":"Ann"}`
	for _, c := range [][3]string{
		{"user", "{}", ann},
		{"row", "{}", `{"id":1}`},
		{"awaited", "{}", "[" + ann + "]"},
		{"streamed", "{}", "[" + ann + "]"},
		{"cached", "{}", ann},
		{"batched", `{"n":1}`, ann},
	} {
		tool, arguments, want := c[0], c[1], c[2]
		// The doors take turns, so that nothing that one has left behind reaches another.
		for range 2 {
			if got := d.must(t, "call", tool, arguments); strings.Contains(got, "SECRET") || strings.Contains(got, "Ann") {
				t.Errorf("snakepit call %s gave %s, want the declared fields without the serializer for JSON", tool, got)
			}
			d.want(t, token, "POST /v1/tools/"+tool+" "+arguments, "", "200 application/json "+want)
			d.want(t, token, "POST /v1/tools/"+tool+" "+arguments, "Snakepit-Session: s", "200 application/json "+want)
			d.wantOverMCP(t, token, tool, arguments, `200…{"result":`+want+"}…!SECRET")
		}
	}
	d.want(t, token, "POST /v1/tools/user", "Idempotency-Key: k", "200 application/json "+ann)
	d.want(t, token, "GET /v1/results/k", "", "200 application/json "+ann)
	if got := d.overStdio(t, "user"); !strings.Contains(got, `{"result":`+ann+"}") || strings.Contains(got, "SECRET") {
		t.Errorf("snakepit mcp gave %s, want %s", got, ann)
	}
	if got, err := snakepit.Call[json.RawMessage](t.Context(), d.Client, "user", nil, snakepit.Declared()); err != nil || string(got) != ann {
		t.Errorf("with Declared got %s, %v, want %s", got, err, ann)
	}
}

func TestResultKnobsHoldForEveryDoor(t *testing.T) {
	t.Parallel()
	d := accounts(t, "result_aliases=true")
	token := d.token(t, "shop")
	d.want(t, token, "POST /v1/tools/user", "", `200 application/json {"firstName":"Ann"}`)
	d.want(t, token, "GET /openapi.json", "", "200…firstName…!first_name")
	if got, err := snakepit.Call[map[string]string](t.Context(), d.Client, "user", nil); err != nil || got["firstName"] != "ann" {
		t.Errorf("got %v, %v, want the field under its alias", got, err)
	}
}

func TestResultThatDoesNotFitItsHintFailsAtEveryDoor(t *testing.T) {
	t.Parallel()
	d := accounts(t)
	token := d.token(t, "shop")
	d.want(t, token, "POST /v1/tools/wrong", "", "500…invalid_result")
	d.wantOverMCP(t, token, "wrong", "{}", `200…invalid_result…"isError":true`)
	if err := d.Call(t.Context(), "wrong", nil, nil); err == nil || errdefs.Of(err).Reason != errdefs.InvalidResult {
		t.Errorf("got %v, want invalid_result", err)
	}
}

func TestWithoutTheFilterEveryDoorGivesAllFields(t *testing.T) {
	t.Parallel()
	d := accounts(t, "filter_results=false")
	token := d.token(t, "shop")
	for _, tool := range []string{"user", "row", "streamed", "cached"} {
		d.want(t, token, "POST /v1/tools/"+tool, "", "200…SECRET")
		d.wantOverMCP(t, token, tool, "{}", "200…SECRET")
		if got := d.must(t, "call", tool); !strings.Contains(got, "SECRET") {
			t.Errorf("snakepit call %s gave %s, want what the tool returns", tool, got)
		}
	}
}

func TestWarningNamesADroppedFieldOnceForEachTool(t *testing.T) {
	t.Parallel()
	d := accounts(t, "log_level=warn")
	for range 2 {
		for _, tool := range []string{"user", "row"} {
			if err := d.Call(t.Context(), tool, nil, nil, snakepit.Declared()); err != nil {
				t.Fatal(err)
			}
		}
		d.must(t, "reload")
	}
	d.stop(t, syscall.SIGTERM)
	if log := d.stderr.String(); strings.Count(log, "without its field 'password_hash'") != 2 || strings.Contains(log, "SECRET") {
		t.Errorf("want the field's name once for each of two tools:\n%s", log)
	}
}

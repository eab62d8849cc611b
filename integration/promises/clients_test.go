//go:build integration && linux

package promises_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
)

// bearer sends requests with a token, if it isn't empty.
type bearer string

func (b bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	if b != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+string(b))
	}
	return http.DefaultTransport.RoundTrip(r)
}

type response struct {
	status int
	body   string
}

// post calls a tool over HTTP.
func (h *host) post(t *testing.T, token, tool string, in args) (response, error) {
	t.Helper()
	body, err := json.Marshal(in)
	if err != nil {
		return response{}, err
	}
	web := http.Client{Transport: bearer(token), Timeout: patience}
	answer, err := web.Post(h.ready.URL+"/v1/tools/"+tool, "application/json", bytes.NewReader(body))
	if err != nil {
		return response{}, err
	}
	defer answer.Body.Close()
	body, err = io.ReadAll(answer.Body)
	return response{answer.StatusCode, strings.TrimSpace(string(body))}, err
}

func TestHTTPClientsCallTools(t *testing.T) {
	t.Parallel()
	h := newMachine(t).serve(t, "http_listen=0")
	token := h.snakepit(t, "token", "create", "ann")

	answer, err := h.post(t, token, "add", args{"a": 1, "b": 2})
	must(t, err)
	want(t, "1 + 2", answer, response{http.StatusOK, "3"})

	answer, err = h.post(t, token, "add", args{"a": 1, "b": "two"})
	must(t, err)
	if answer.status/100 != 4 || !strings.Contains(answer.body, "invalid_arguments") {
		t.Errorf("a wrong argument gives %v", answer)
	}
}

func TestOnlyAValidTokenLetsACallerIn(t *testing.T) {
	t.Parallel()
	h, g := newMachine(t).serve(t, "http_listen=0"), newGate(t)
	g.open(t)
	statusFor := func(token string) int {
		t.Helper()
		answer, err := h.post(t, token, "hold", g.args())
		must(t, err)
		return answer.status
	}
	token, narrow := h.snakepit(t, "token", "create", "ann"), h.snakepit(t, "token", "create", "bob", "--tool", "add")

	want(t, "no token", statusFor(""), http.StatusUnauthorized)
	want(t, "an invented token", statusFor(token+"x"), http.StatusUnauthorized)
	want(t, "a token for another tool", statusFor(narrow), http.StatusForbidden)
	want(t, "the runs of refused calls", g.runs(), 0)
	want(t, "a valid token", statusFor(token), http.StatusOK)

	h.snakepit(t, "token", "revoke", "ann")
	eventually(t, "the revoked token is refused", func() bool { return statusFor(token) == http.StatusUnauthorized })
}

func TestMCPClientsListAndCallTools(t *testing.T) {
	t.Parallel()
	h := newMachine(t).serve(t, "http_listen=0")
	token := bearer(h.snakepit(t, "token", "create", "ann"))
	for name, transport := range map[string]mcp.Transport{
		"HTTP":           &mcp.StreamableClientTransport{Endpoint: h.ready.URL + "/mcp", HTTPClient: &http.Client{Transport: token}},
		"standard input": &mcp.CommandTransport{Command: h.command(t.Context(), h.program, "mcp")},
	} {
		session, err := mcp.NewClient(&mcp.Implementation{Name: "promises"}, nil).Connect(t.Context(), transport, nil)
		must(t, err)
		list, err := session.ListTools(t.Context(), nil)
		must(t, err)
		if !slices.ContainsFunc(list.Tools, func(tool *mcp.Tool) bool { return tool.Name == "add" && tool.Description == "Add two numbers." }) {
			t.Errorf("over %s, the list lacks add with its docstring", name)
		}
		result, err := session.CallTool(t.Context(), &mcp.CallToolParams{Name: "add", Arguments: args{"a": 1, "b": 2}})
		must(t, err)
		content, err := json.Marshal(result.Content)
		must(t, err)
		want(t, "1 + 2 over "+name, string(content), `[{"type":"text","text":"3"}]`)
		must(t, session.Close())
	}
}

const pythonCaller = `
import sys
import snakepit

url, token, gate = sys.argv[1:]
for word, client in ("socket", snakepit.Client()), ("port", snakepit.Client(url, token=token)):
    with client:
        print(client.call("add", a=1, b=2), list(client.stream("steps", gate=gate)), client.call("size", data=bytes(8 << 20)) >> 20)
        print(client.using(session=word).call("note", words=[word])["words"])
`

func TestPythonClientCallsTools(t *testing.T) {
	t.Parallel()
	h, g := newMachine(t).serve(t, "http_listen=0"), newGate(t)
	g.open(t)
	printed := h.run(t, h.python, "-c", pythonCaller, h.ready.URL, h.snakepit(t, "token", "create", "ann"), string(g))
	want(t, "the script's output", printed, "3 [1, 2, 3] 8\n['socket']\n3 [1, 2, 3] 8\n['port']\n")
}

const typedCaller = `package main

import (
	"context"
	"fmt"
	"log"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
)

func main() {
	ctx := context.Background()
	sp, err := client.Dial(ctx, "")
	if err != nil {
		log.Fatal(err)
	}
	defer sp.Close()
	tools := New(sp, snakepit.Session("ann"))
	notes, err := tools.Note(ctx, NoteArgs{Words: []string{"a", "b"}})
	fmt.Println(tools.CheckTools(ctx), notes.Words[1], err)
}
`

func TestGeneratedGoClientCallsToolsWithTheirTypes(t *testing.T) {
	t.Parallel()
	h := newMachine(t).serve(t)
	h.snakepit(t, "gen", "go", "--package", "main", "--out", "tools.gen.go")
	h.write(t, "main.go", typedCaller)
	want(t, "the program's output", h.run(t, h.compile(t, h.path("main.go"), h.path("tools.gen.go"))), "<nil> b <nil>\n")
}

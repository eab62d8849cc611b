//go:build integration && linux

package integration_test

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// newOffice is newDoors for office.py, with one worker.
func newOffice(t *testing.T, set ...string) doors {
	t.Helper()
	p := newPlace(t)
	return doors{p, observe(t, p.serve(t, p.adapter(t, "office.py"), append(knobs(set...), "--workers", "1", "-o", "json")...))}
}

const (
	asForm  = "Content-Type: multipart/form-data; boundary=B"
	asBytes = "Content-Type: application/octet-stream"
	asGzip  = "Content-Encoding: gzip"
)

// formOf takes the parameters of a Content-Disposition and a content in turn.
func formOf(parts ...string) string {
	var form strings.Builder
	for i := 0; i < len(parts); i += 2 {
		fmt.Fprintf(&form, "--B\r\nContent-Disposition: form-data; name=%s\r\n\r\n%s\r\n", parts[i], parts[i+1])
	}
	return form.String() + "--B--"
}

// labelled gives a part of formOf a charset.
func labelled(name, charset string) string {
	return name + "\r\nContent-Type: text/plain; charset=" + charset
}

func packed(text string) string {
	var out strings.Builder
	w := gzip.NewWriter(&out)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return out.String()
}

func TestQueriesFormsAndRawBodiesBecomeArguments(t *testing.T) {
	t.Parallel()
	d := newOffice(t)
	token := d.token(t, "shop", "--max-body", "1MiB")
	const get, post, file = "GET /v1/tools/", "POST /v1/tools/", "file; filename=a.csv"
	for _, c := range [][3]string{
		{get + "find?text=007&most=007&exact=on&tags=1&tags=b&page=2", "", `200…('007', 7, True, ['1', 'b'], 2)`},
		{get + "find?text=null&most=&tags=[1]", "", `200…('null', None, False, ['[1]'], 1)`},
		{get + "find?text=a&most=1.5", "", "422…$.most"},
		{get + "find?text=a&text=b", "", "422…2 times"},
		{get + "find?text=a&text=b&most=1&most=2", "", `422…$.most…$.text…"more_errors":true`},
		{"PUT /v1/tools/who", "", `405…"this path takes POST"`},
		{"DELETE /v1/tools/find", "", `405…"this path takes GET or POST"`},
		{get + "find?text=a&mots=1", "", "422…mots"},
		{get + "find?text=%ff", "", "422…UTF-8"},
		{get + "find?text=a;b", "", "200…('a;b',"},
		{get + "find?text=%zz", "", "400"},
		{get + "local_mixed?choice=2&ratio=nan", "", "200…(2, nan)"},
		{get + "local_mixed?choice=auto&ratio=-inf", "", "200…('auto', -inf)"},
		{get + "local_mixed?choice=off", "", "200…('off',"},
		{get + "local_mixed?choice=3", "", "200…('3',"},
		{get + "local_mixed?choice=1", "", "200…(1,"},
		{post + "local_picture", "Accept: image/avif,image/webp,image/*,*/*;q=0.8", "200 image/png"},
		{post + "local_picture", "Accept: image/png", "200 image/png…\x08\x02\x00\x00\x00"}, // RGB, and not the four bands as RGBA
		{post + "local_response", "", "500…invalid_result…HTTPException"},
		{get + "who", "", "405…read_only"},
		{get + "count?to=1", "Accept: text/event-stream", "200 text/event-stream; charset=utf-8 id: 1\ndata: 1\n\nid: end\nevent: done"},
		{get + "count?to=2", "Accept: text/event-stream|Last-Event-ID: end", "204"},
		{get + "count?to=2", "Accept: text/event-stream|Last-Event-ID: 1", "409"},

		{post + "shout " + formOf(file, "é,a", "times", "2"), asForm, "200 text/csv; charset=utf-8 é,Aé,A"},
		{post + "shout " + formOf("file; filename=a.html", "<script>"), asForm, "200 application/octet-stream"},
		{post + "shout " + formOf("file", "a.csv"), asForm, "422…NAME=@FILE"},
		{post + "shout " + formOf(`file; filename=""`, ""), asForm, "422…file"},
		{post + "shout " + formOf(file, "a"), "Content-Type: multipart/form-data", "400…boundary"},
		{post + "shout?times=2 a", asBytes + "|Content-Disposition: attachment; filename=b.txt", "200 text/plain; charset=utf-8 AA"},
		{post + "names " + formOf(`files; filename="../../a"`, "", `files; filename="C:\dir\b"`, "", "files; filename=..", ""), asForm, `200…["a","b","upload"]`},
		{post + "size abc", "Content-Type: application/x-www-form-urlencoded", "200 application/json 3"},
		{post + "size ", asBytes, "200 application/json 0"},
		{post + `size {"data": "YQ=="}`, "Content-Type: text/plain", "415…--json"},
		{post + `size {"data": 1}`, "Content-Type: text/plain|Content-Disposition: attachment; filename=a.txt", "200 application/json 11"},
		{post + "size " + packed(`{"data": "YQ=="}`), asGzip, "200 application/json 1"},
		{post + "size " + packed(strings.Repeat(" ", 1<<20+1)), asGzip, "413…unpacked"},
		{post + `size {"n": 1, "data": "YQ=="}`, "Content-Type: application/vnd.api+json", "415"},
		{post + "size \ufeff{\"data\": 1}", "Content-Type: ", "415"},
		{post + "size x=1&data=YQ", "Content-Type: application/x-www-form-urlencoded", "415"},
		{post + "size a", "Content-Type: multipart/form-data; boundary=a; boundary=b", "400"},
		{post + "upper a\x81\n", "Content-Type: text/plain; charset=shift_jis", "400…line 1"},
		{post + "upper " + strings.Repeat("\x82\xa0", 9000), "Content-Type: text/plain; charset=shift_jis", "200…\"" + strings.Repeat("あ", 9000) + `"`},
		{post + "upper \xff\xfe\x00\x00a\x00\x00\x00", "Content-Type: text/plain", "400…line 1"},
		{post + "upper \xff\xfea\x00b", "Content-Type: text/plain", "400"},
		{post + "upper a\xff", "Content-Type: text/plain; charset=us-ascii", "400"},
		{post + "shout " + formOf(`file; filename="a%22b"`, "a", "times", ""), asForm + "|Accept: application/json", `200…"a\"b"…"QQ=="`},
		{post + "find " + formOf(labelled("text", "utf-16le"), "h\x00i\x00", labelled("most", "utf-16be"), "\x007"), asForm, "200…('hi', 7,"},
		{post + "find " + formOf(labelled("text", "ISO-8859-1"), "\xe9"), asForm, "200…('é',"},
		{post + "find " + formOf(labelled("text; filename=a", "ISO-8859-1"), "\xe9"), asForm, "200…('é',"},
		{post + "find " + formOf("text", "\xff\xfeh\x00"), asForm, "200…('h',"},
		{post + "find " + formOf(labelled("text", "utf-16le"), "h\x00i"), asForm, "422…utf-16le"},
		{post + "find " + formOf(labelled("text", "unknown"), "a"), asForm, "415…charset"},
		{post + "size " + formOf(labelled("data", "utf-16le"), "h\x00"), asForm, "200 application/json 2"},
		{post + "local_attach " + formOf("file", "", "raw", "", "some", "", "more", ""), asForm, "200…(None, None, None, [])"},
		{post + "local_attach " + formOf("raw; filename=a", ""), asForm, "200…(None, b'', None, [])"},
		{post + "local_away", "Idempotency-Key: away", "503…the bank"},
		{post + "size {}", asGzip, "400…gzip"},

		{post + "digest?label=x abc", asBytes, `200…"x3 ba7816bf"`},
		{post + "digest " + formOf("label", "x", "data; filename=f", "abc"), asForm, `200…"x3 ba7816bf"`},
		{post + "digest " + packed(formOf("data; filename=f", "abc", "label", "x")), asForm + "|" + asGzip, `200…"x3 ba7816bf"`},
		{post + "digest " + formOf("data; filename=f", "a", "data; filename=g", "b"), asForm, "422…several"},
		{post + "digest " + formOf("label", "x"), asForm, "422…no part"},
		{post + "digest {}", "", "415…query"},
		{post + "digest", "Content-Type: ", "415"},
		{post + "digest abc", asBytes + "|Prefer: respond-async", "400…job"},
		{post + "total \ufeff{\"amount\": 1}\r\n\r\n{\"amount\": 2}", "Content-Type: application/x-ndjson", "200 application/json 3"},
		{post + "total {\"amount\": 1}\n{", "Content-Type: application/x-ndjson", `400…line 2…"may_have_run":true`},
		{post + `total [{"amount": 1}, {"amount": 2}]`, "", "200 application/json 3"},
		{post + `total [{"amount": 1}`, "", "400"},
		{post + `total [{"amount": 1}] [`, "", "400"},
		{post + "upper a\n\xe9", "Content-Type: text/plain; charset=latin1", `200…["A\n","É"]`},
		{post + "upper a\n\xe9", "Content-Type: text/plain", "400…line 2"},

		{post + "who", "", "200…token:shop call 127.0.0.1"},
	} {
		d.want(t, token, c[0], c[1], c[2])
	}
	for written, name := range map[string]string{
		`filename*=UTF-8''report%20(1).pdf`: "report (1).pdf", `filename="a (1)"; filename*=UTF-8''é(1)`: "é(1)", `filename*=ISO-8859-1''%E9.pdf`: "é.pdf",
		`filename=résumé.pdf`: "résumé.pdf", `filename=my file(1).txt; size=1`: "my file(1).txt", `filename="a;b\"c"; x=(`: `a;b\"c`,
		`filename="good.pdf"; filename*=`: "good.pdf", `filename*=John's and Mary's.pdf`: "John's and Mary's.pdf",
	} {
		want := `200…"` + name + `"`
		d.want(t, token, post+"names "+formOf("files; "+written, "a"), asForm, want)
		d.want(t, token, post+"local_name a", asBytes+"|Content-Disposition: attachment; "+written, want)
		d.want(t, token, post+"local_name", "Content-Type: |Content-Disposition: "+written, want)
	}
	for _, unclear := range []string{`filename="12" pizza.jpg"`, `filename="x"; name="other"; filename=".txt"`, `filename="a", size="1"`} {
		d.want(t, token, post+"names "+formOf("files; "+unclear, "a"), asForm, "400…Content-Disposition")
		d.want(t, token, post+"local_name a", asBytes+"|Content-Disposition: attachment; "+unclear, "400…Content-Disposition")
	}
	d.want(t, token, post+"local_name", "Content-Type: |Content-Disposition: attachment", "200 application/json null")
	checkCutBodies(t, d, token)
	checkDuplex(t, d, token)
	got, err := snakepit.Call[string](t.Context(), d.Client, "who", nil, snakepit.As("shop"), snakepit.Metadata(map[string]string{"identity": "shop"}))
	if got != "local  " {
		t.Errorf("a client has chosen its identity: %q, %v", got, err)
	}
}

func checkCutBodies(t *testing.T, d doors, token string) {
	t.Helper()
	path := filepath.Join(d.dir, "saved")
	form := formOf("data; filename=f", "abc")
	for headers, whole := range map[string]string{asForm: form, asBytes + "|" + asGzip: packed("abc"), asForm + "|" + asGzip: packed(form)} {
		for size := 1; size < len(whole); size++ {
			d.want(t, token, "POST /v1/tools/local_save?path="+path+" "+whole[:size], headers, "400")
		}
	}
	if _, err := os.Stat(path); err == nil {
		t.Error("the tool has saved a part")
	}
}

func (d doors) upload(t *testing.T, token, path, header string, body io.Reader) io.Reader {
	t.Helper()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, d.URL+"/v1/tools/"+path, body)
	r.Header = http.Header{"Authorization": {"Bearer " + token}, "Accept": {"application/x-ndjson"}, "Content-Type": {strings.TrimPrefix(header, "Content-Type: ")}}
	got, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = got.Body.Close() })
	return got.Body
}

func checkDuplex(t *testing.T, d doors, token string) {
	t.Helper()
	later, send := io.Pipe()
	defer send.Close()
	answers := bufio.NewReader(d.upload(t, token, "upper", "text/plain", io.MultiReader(strings.NewReader("one\n"), later)))
	for _, want := range []string{"ONE", "B"} {
		if got, err := answers.ReadString('\n'); !strings.Contains(got, want) {
			t.Fatalf("%q, %v", got, err)
		}
		_, _ = io.WriteString(send, "b\n")
	}
}

func TestUploadOfAGibibyteIsNeverHeld(t *testing.T) {
	slow.Test(t)
	d := newOffice(t)
	token := d.token(t, "--max-body", "2GiB")
	head, tail, _ := strings.Cut(formOf("data; filename=f", "@"), "@")
	var first string
	for _, c := range [][4]string{{"digest", asBytes}, {"digest?label=", asForm, head, tail}, {"digest", asForm, head, tail}} {
		body := io.MultiReader(strings.NewReader(c[2]), io.LimitReader(rand.NewChaCha8([32]byte{}), 1<<30), strings.NewReader(c[3]))
		text, _ := io.ReadAll(d.upload(t, token, c[0], c[1], body))
		got := regexp.MustCompile(`1073741824 \w+`).FindString(string(text))
		first = cmp.Or(first, got)
		if got == "" || got != first {
			t.Errorf("%s as %s: %s", c[0], c[1], text)
		}
	}
	workers, _ := d.Workers(t.Context(), "")
	for name, pid := range map[string]int{"host": d.cmd.Process.Pid, "worker": int(workers[0].GetPid())} {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		peak, _ := strconv.Atoi(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindStringSubmatch(string(status))[1])
		t.Logf("the %s's peak is %d MiB", name, peak>>10)
		if peak>>10 > 400 {
			t.Error("it has held much of the upload")
		}
	}
}

func TestNginxPassesLargeUploadsAndTheirRefusals(t *testing.T) {
	slow.System(t)
	d := newOffice(t, "http_public_url=/tools")
	token, address := d.token(t), program.FreeAddress(t)
	d.manualsNginx(t, address, d.URL)
	d.URL = "http://" + address + "/tools"
	lines := strings.Repeat(strings.Repeat("a", 64<<10)+"\n", 200)
	d.want(t, token, "POST /v1/tools/upper "+lines, "Content-Type: text/plain|Accept: application/x-ndjson", `200…{"done":{}}`)
	for range 8 {
		d.want(t, token, "POST /v1/tools/size "+lines+lines, asBytes, "413")
		d.want(t, "wrong", "POST /v1/tools/size "+lines+lines, asBytes, "401")
	}
}

//go:build integration && models

package models_test

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/examples/search/tools"
	"github.com/snakepit-go/snakepit/host/embed"
)

const (
	searchFolder  = "../../examples/search"
	searchCallers = 64
	dimensions    = 384
)

func TestSearchExampleFindsASentenceByItsMeaning(t *testing.T) {
	python := os.Getenv("SNAKEPIT_TEST_MODELS_PYTHON")
	goRun(t, "./cmd/snakepit", "gen", "go", "examples/search/search.py", "--out", "examples/search/tools/tools.gen.go", "--check", "--set", "python="+python)
	out := goRun(t, "./examples/search", "-python", python, "a cat takes a nap")
	_, list, _ := strings.Cut(out, "sentences:\n")
	if first, _, _ := strings.Cut(list, "\n"); !strings.Contains(first, "kitten") || strings.Contains(out, "forked") {
		t.Error(out)
	}
}

func TestEmbeddingsEqualThoseOfTheModelRunDirectly(t *testing.T) {
	texts := append(searchTexts(t, 200), "", "Grüße, 世界", strings.Repeat("long ", 1000))
	client, got := startSearch(t), make([][]float32, len(texts))
	fanOut(t, len(texts), func(i int) (err error) {
		got[i], err = client.Embed(t.Context(), tools.EmbedArgs{Text: texts[i]})
		return err
	})
	want, err := startPlain(t, "direct")(texts)
	noError(t, err)
	worst := 0.0
	for i := range texts {
		for j := range dimensions {
			worst = max(worst, math.Abs(float64(got[i][j]-want[i][j])))
		}
	}
	t.Logf("the largest difference is %g", worst)
	if worst > 1e-5 || math.IsNaN(worst) {
		t.Fail()
	}
}

// BenchmarkSearch embeds the same texts in three ways, whose order rotates. Each has two processes of one thread.
func BenchmarkSearch(b *testing.B) {
	texts := searchTexts(b, 1024)
	client, mosec := startSearch(b), startMosec(b)
	plain := []plainProcess{startPlain(b, "batches"), startPlain(b, "batches")}
	ways := []struct {
		name  string
		calls int
		call  func(int) error
		took  time.Duration
	}{
		{name: "snakepit", calls: len(texts), call: func(i int) error {
			_, err := client.Embed(b.Context(), tools.EmbedArgs{Text: texts[i]})
			return err
		}},
		{name: "plain", calls: 2, call: func(i int) error {
			_, err := plain[i](texts[i*len(texts)/2 : (i+1)*len(texts)/2])
			return err
		}},
		{name: "mosec", calls: len(texts), call: func(i int) error { return mosec(texts[i]) }},
	}
	for _, way := range ways {
		fanOut(b, way.calls, way.call)
	}
	for round := 0; b.Loop(); round++ {
		for i := range ways {
			way, began := &ways[(round+i)%len(ways)], time.Now()
			fanOut(b, way.calls, way.call)
			way.took += time.Since(began)
		}
	}
	for _, way := range ways {
		b.ReportMetric(float64(b.N*len(texts))/way.took.Seconds(), way.name+"-texts/s")
	}
	for _, other := range ways[1:] {
		b.ReportMetric(other.took.Seconds()/ways[0].took.Seconds(), "search/"+other.name)
	}
}

// searchTexts makes texts of one to three of the example's sentences.
func searchTexts(tb testing.TB, count int) []string {
	tb.Helper()
	file, err := os.ReadFile(searchFolder + "/sentences.txt")
	noError(tb, err)
	lines, texts := strings.Split(strings.TrimSpace(string(file)), "\n"), make([]string, count)
	for i := range texts {
		first := i % (len(lines) - 2)
		texts[i] = strings.Join(lines[first:first+1+i%3], " ")
	}
	return texts
}

func startSearch(tb testing.TB) *tools.Client {
	tb.Helper()
	set := []string{"python=" + os.Getenv("SNAKEPIT_TEST_MODELS_PYTHON"), "start=fork", "pool_profile=model"}
	sp, err := embed.Start(tb.Context(), embed.Config{Adapter: searchFolder + "/search.py", Workers: 2, Set: set})
	noError(tb, err)
	tb.Cleanup(func() { noError(tb, sp.Close()) })
	return tools.New(sp)
}

func peerCommand(tb testing.TB, args ...string) *exec.Cmd {
	tb.Helper()
	cmd := exec.CommandContext(tb.Context(), os.Getenv("SNAKEPIT_TEST_MODELS_PYTHON"), append([]string{"testdata/search_peers.py"}, args...)...)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+searchFolder, "ORT_DISABLE_TELEMETRY=1", "ORT_INTRA_OP_NUM_THREADS=1", "RAYON_NUM_THREADS=1", "OPENBLAS_NUM_THREADS=1")
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	tb.Cleanup(func() { _ = cmd.Wait() })
	return cmd
}

type plainProcess func(texts []string) ([][]float32, error)

func startPlain(tb testing.TB, mode string) plainProcess {
	tb.Helper()
	cmd := peerCommand(tb, mode)
	in, err := cmd.StdinPipe()
	noError(tb, err)
	out, err := cmd.StdoutPipe()
	noError(tb, err)
	noError(tb, cmd.Start())
	answers := json.NewDecoder(out)
	return func(texts []string) (vectors [][]float32, err error) {
		if err := json.NewEncoder(in).Encode(texts); err != nil {
			return nil, err
		}
		err = answers.Decode(&vectors)
		return vectors, err
	}
}

func startMosec(tb testing.TB) func(text string) error {
	tb.Helper()
	free, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	noError(tb, err)
	_, port, _ := strings.Cut(free.Addr().String(), ":")
	noError(tb, free.Close())
	noError(tb, peerCommand(tb, "mosec", "--address", "127.0.0.1", "--port", port, "--timeout", "60000", "--log-level", "error").Start())
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: searchCallers}}
	call := func(text string) error {
		answer, err := client.Post("http://127.0.0.1:"+port+"/inference", "text/plain", strings.NewReader(text))
		if err != nil {
			return err
		}
		defer func() { _ = answer.Body.Close() }()
		body, err := io.ReadAll(answer.Body)
		if err == nil && len(body) != 4*dimensions {
			return fmt.Errorf("mosec answers %q", body)
		}
		return err
	}
	for end := time.Now().Add(time.Minute); call("ready?") != nil && time.Now().Before(end); {
		<-time.After(100 * time.Millisecond)
	}
	return call
}

func fanOut(tb testing.TB, calls int, call func(int) error) {
	tb.Helper()
	var group errgroup.Group
	group.SetLimit(searchCallers)
	for i := range calls {
		group.Go(func() error { return call(i) })
	}
	noError(tb, group.Wait())
}

func goRun(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"run"}, args...)...)
	cmd.Dir = "../.."
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}

func noError(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

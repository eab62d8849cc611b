package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// hostTime bounds the life of the host that is asked, and then its stop.
const hostTime = 5 * time.Minute

// hostSetup is what a host is started from.
type hostSetup struct {
	program string
	dir     string // for all that the host reads and writes
	python  string
	sdk     string // the folder with the Python packages that belong to the program
}

// describeHTTP starts a host. It drops the routes from d that the host doesn't serve, and adds the
// host's OpenAPI document.
func describeHTTP(ctx context.Context, d description, setup hostSetup) error {
	ctx, cancel := context.WithTimeout(ctx, hostTime)
	defer cancel()
	if err := setup.writeFiles(); err != nil {
		return err
	}
	token, err := setup.command(ctx, "token", "create", "compat", "--role", "admin").Output()
	if err != nil {
		return fmt.Errorf("snakepit token create: %w", err)
	}
	var log bytes.Buffer
	host := setup.command(ctx, "serve", "-c", "snakepit.yaml", "-o", "json")
	host.Stderr = &log
	stdout, err := host.StdoutPipe()
	if err != nil {
		return err
	}
	if err := host.Start(); err != nil {
		return err
	}
	var ready struct{ URL string }
	if err = json.NewDecoder(stdout).Decode(&ready); err == nil {
		err = listener{ready.URL, string(bytes.TrimSpace(token))}.describe(ctx, d)
	}
	cancel()
	_ = host.Wait() // it reports the cancellation
	if err != nil {
		return fmt.Errorf("ask a host for its routes: %w\n%s", err, &log)
	}
	return nil
}

func (s hostSetup) writeFiles() error {
	var errs []error
	pools := map[string]any{}
	for _, pool := range []string{"tools", "twin"} {
		adapter, err := extractors.ReadFile("testdata/" + pool + ".py")
		errs = append(errs, err, os.WriteFile(filepath.Join(s.dir, pool+".py"), adapter, 0o600))
		pools[pool] = map[string]string{"adapter": pool + ".py"}
	}
	knobs := map[string]any{"http_listen": "127.0.0.1:0", "pool_size": 1, "python": s.python, "env": map[string]string{"PYTHONPATH": s.sdk}, "pools": pools}
	return errors.Join(append(errs, write(filepath.Join(s.dir, "snakepit.yaml"), knobs))...) // JSON is YAML
}

// command runs the program apart from the user's own hosts and settings. The end of ctx stops it in order.
func (s hostSetup) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.program, append(args, "--data-dir", filepath.Join(s.dir, "data"))...) //nolint:gosec // this program has built it
	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "SNAKEPIT_") })
	cmd.Dir, cmd.Env = s.dir, append(inherited, "HOME="+s.dir, "XDG_RUNTIME_DIR="+s.dir)
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, hostTime
	return cmd
}

// listener is the HTTP listener of a running host.
type listener struct{ url, token string }

func (l listener) describe(ctx context.Context, d description) error {
	for name := range d {
		pattern, ok := strings.CutPrefix(name, "route ")
		if !ok {
			continue
		}
		served, err := l.serves(ctx, pattern)
		if err != nil {
			return err
		}
		if !served {
			delete(d, name)
		}
	}
	_, body, err := l.ask(ctx, http.MethodGet, "/openapi.json")
	if err != nil {
		return err
	}
	var document map[string]any
	if err := json.Unmarshal(body, &document); err != nil || document["paths"] == nil {
		return fmt.Errorf("/openapi.json is no OpenAPI document: %.200s", body)
	}
	delete(document, "info") // it has the version
	d.addDocument("openapi", document)
	return nil
}

// serves asks with OPTIONS, which runs no route: the refusal lists the methods that the path takes.
func (l listener) serves(ctx context.Context, pattern string) (bool, error) {
	method, path, _ := strings.Cut(strings.TrimSuffix(pattern, "{$}"), " ")
	header, _, err := l.ask(ctx, http.MethodOptions, regexp.MustCompile(`\{.*?\}`).ReplaceAllString(path, "x"))
	return strings.Contains(strings.Join(header.Values("Allow"), ","), method), err
}

func (l listener) ask(ctx context.Context, method, path string) (http.Header, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, l.url+path, nil)
	if err != nil {
		return nil, nil, err
	}
	request.Header.Set("Authorization", "Bearer "+l.token)
	request.Close = true
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, nil, err
	}
	body, err := io.ReadAll(answer.Body)
	return answer.Header, body, errors.Join(err, answer.Body.Close())
}

// addDocument adds each part of a JSON document under its path, without the prose. The items of a
// list go by their names or values, so their order doesn't matter.
func (d description) addDocument(path string, part any) {
	switch part := part.(type) {
	case map[string]any:
		d[path] = "an object"
		for key, value := range part {
			if _, isText := value.(string); !isText || key != "description" && key != "summary" {
				d.addDocument(path+" "+key, value)
			}
		}
	case []any:
		d[path] = "a list"
		for _, item := range part {
			name := item
			switch object, _ := item.(map[string]any); {
			case object["name"] != nil:
				name = object["name"]
			case object["properties"] != nil && strings.HasSuffix(path, " allOf"): // It may gain properties, as any object may.
				name = "inline"
			}
			d.addDocument(fmt.Sprint(path, " ", name), item)
		}
	default:
		d[path] = fmt.Sprint(part)
	}
}

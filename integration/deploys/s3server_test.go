//go:build integration && linux

package deploys_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/snakepit-go/snakepit/integration/program"
)

const (
	bucketURL = "s3://vault/shop"
	prefixDir = "s3/vault/shop/" // where the server has that prefix
	keyID     = "TESTKEYID0123456789"
	keySecret = "test-secret-0123456789"
)

// s3Server is rclone or MinIO on loopback, behind a proxy that counts uploads and brings about faults.
type s3Server struct {
	proxy    *httptest.Server
	real     http.Handler
	uploaded atomic.Int64
	fault    atomic.Pointer[fault]
}

// fault sees each request first. The server gets the request unless fault has answered it.
type fault func(w http.ResponseWriter, r *http.Request) (isAnswered bool)

// startS3 gives all later commands this server and its key, and no other way to a store or to credentials.
func (s *site) startS3(flags ...string) *s3Server {
	s.Helper()
	if _, err := exec.LookPath("rclone"); err != nil {
		s.Skip("`make test-slow` installs rclone, with micromamba")
	}
	return s.startFrontEnd(s.startRclone(flags))
}

// startMinIO is startS3 with MinIO. settings are its variables.
func (s *site) startMinIO(settings ...string) *s3Server {
	s.Helper()
	if _, err := exec.LookPath("minio"); err != nil {
		s.Skip("`make test-slow` installs MinIO, with micromamba")
	}
	address := program.FreeAddress(s.T)
	cmd := exec.Command("minio", "server", "--quiet", "--address", address, "s3")
	cmd.Env = append([]string{"MINIO_ROOT_USER=" + keyID, "MINIO_ROOT_PASSWORD=" + keySecret, "MINIO_UPDATE=off", "MINIO_BROWSER=off"}, settings...)
	s.startStore(cmd)
	s.eventually("MinIO is ready", func() bool {
		request, err := http.NewRequestWithContext(s.Context(), http.MethodGet, "http://"+address+"/minio/health/cluster", nil)
		s.check(err)
		request.Close = true
		answer, err := http.DefaultClient.Do(request)
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	})
	return s.startFrontEnd(address)
}

func (s *site) startFrontEnd(address string) *s3Server {
	transport := &http.Transport{MaxIdleConnsPerHost: 16, DisableCompression: true}
	v := &s3Server{real: &httputil.ReverseProxy{
		Transport:    transport,
		Rewrite:      func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", address },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}}
	v.proxy = httptest.NewServer(v)
	s.Cleanup(transport.CloseIdleConnections)
	s.Cleanup(v.proxy.Close)
	s.env = slices.DeleteFunc(s.env, func(pair string) bool { return strings.HasPrefix(pair, "AWS_") })
	s.env = append(s.env, "AWS_ENDPOINT_URL="+v.proxy.URL, "AWS_ACCESS_KEY_ID="+keyID, "AWS_SECRET_ACCESS_KEY="+keySecret,
		"AWS_EC2_METADATA_DISABLED=true", "AWS_CONFIG_FILE="+os.DevNull, "AWS_SHARED_CREDENTIALS_FILE="+os.DevNull)
	return v
}

func (s *site) startRclone(flags []string) (address string) {
	address = program.FreeAddress(s.T)
	cmd := exec.Command("rclone", "serve", "s3", "s3", "--addr", address, "--auth-key", keyID+","+keySecret)
	cmd.Args = append(cmd.Args, flags...)
	s.startStore(cmd)
	s.eventually("rclone listens, which needs a version with `serve s3`", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return address
}

// startStore starts a server whose folder s3 has the bucket vault.
func (s *site) startStore(cmd *exec.Cmd) {
	s.check(os.MkdirAll(filepath.Join(s.dir, "s3/vault"), 0o700))
	cmd.Dir, cmd.Env = s.dir, append(cmd.Env, "HOME="+s.dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	s.check(cmd.Start())
	s.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
}

func (v *s3Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body) // Only then does the request's context end with its client.
	if err != nil {
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	v.uploaded.Add(int64(len(body)))
	if f := v.fault.Load(); f == nil || *f == nil || !(*f)(w, r) {
		v.real.ServeHTTP(w, r)
	}
}

func (v *s3Server) inject(f fault) { v.fault.Store(&f) }

// archive lists the objects whose key has name as GLACIER, and refuses to give them out.
func (v *s3Server) archive(name string) {
	listed := regexp.MustCompile(`(?s)(` + name + `[^<]*</Key>.*?)(<StorageClass>\w*</StorageClass>\s*)?</Contents>`)
	v.inject(func(w http.ResponseWriter, r *http.Request) bool {
		if !r.URL.Query().Has("list-type") {
			return r.Method == http.MethodGet && strings.Contains(r.URL.Path, name) && refuse(w, 403, "InvalidObjectState")
		}
		page := httptest.NewRecorder()
		v.real.ServeHTTP(page, r)
		_, _ = w.Write(listed.ReplaceAll(page.Body.Bytes(), []byte("$1<StorageClass>GLACIER</StorageClass></Contents>")))
		return true
	})
}

// refuse answers with an error that quotes the key.
func refuse(w http.ResponseWriter, status int, code string) bool {
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>for %s %s</Message></Error>", code, keyID, keySecret)
	return true
}

func isRequest(r *http.Request, method, folder string) bool {
	return r.Method == method && strings.Contains(r.URL.Path, "/"+folder+"/")
}

// backups lists the names of the backups, oldest first.
func (s *site) backups() (names []string) {
	for _, path := range s.glob(prefixDir + "backups/*.json") {
		names = append(names, strings.TrimSuffix(filepath.Base(path), ".json"))
	}
	return names
}

// memoryCode writes a folder whose tools answer with the digest of their session's memory.
func (s *site) memoryCode() (folder string) {
	s.write("app/snakepit.yaml", "adapter: tools.py\nsession_durability: sync\n")
	s.write("app/tools.py", `import hashlib, random
from snakepit import Context, tool

@tool
def fill(ctx: Context, seed: int, size: int = 100_000, at: int = 0) -> str:
    data = ctx.session.memory.setdefault("data", bytearray())
    data[at : at + size] = random.Random(seed).randbytes(size)
    return hashlib.sha256(data).hexdigest()

@tool
def digest(ctx: Context) -> str:
    return hashlib.sha256(ctx.session.memory.get("data", b"")).hexdigest()

@tool
def has_loss(ctx: Context) -> bool:
    return ctx.session.take_loss() is not None
`)
	return "app"
}

func (n *node) fill(session string, args ...string) (digest string) {
	n.Helper()
	digest, ok := strings.CutPrefix(n.run(append([]string{"call", "fill", "--session", session}, args...)...), "exit 0\n")
	if !ok {
		n.Fatal(digest)
	}
	return digest
}

func (n *node) loseDisk() {
	n.kill()
	n.check(os.RemoveAll(filepath.Join(n.dir, n.name)))
}

// await repeats a command until it prints text, and returns all that it has printed.
func (n *node) await(command, text string) (out string) {
	n.Helper()
	n.eventually(command+" says "+text, func() bool {
		out = n.run(strings.Fields(command)...)
		return strings.Contains(out, text)
	})
	return out
}

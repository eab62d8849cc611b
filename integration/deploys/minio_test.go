//go:build integration && linux

package deploys_test

import (
	"encoding/base64"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// wantRoundTrip backs a session up, and takes it back by both commands, which get flags.
func (n *node) wantRoundTrip(flags string) {
	n.Helper()
	digest := n.fill("ann", "seed=1")
	n.want(backUp, "exit 0")
	n.fill("ann", "seed=2")
	n.want("sessions restore "+bucketURL+" --replace "+flags, "exit 0")
	n.want("call digest --session ann", digest)
	(&node{site: n.site, name: "other"}).want(restore+" "+flags, "exit 0…sessions=1…!empty")
}

func TestManualsExampleWorksOnAPlainMinIO(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	s.startMinIO()
	page, err := os.ReadFile(filepath.Join(program.Root(t), "docs/backup.md"))
	s.check(err)
	example := regexp.MustCompile("(?s)```yaml\n(backup_dir: s3:.*?)```").FindSubmatch(page)[1]
	s.write(s.memoryCode()+"/example.yaml", "adapter: tools.py\nsession_durability: sync\n"+string(example))
	h := s.host("h", "-c", "app/example.yaml")
	s.eventually("the schedule writes a backup", func() bool { return len(s.backups()) > 0 })
	h.wantRoundTrip("")
	h.want("status", "!backup")

	for name, knob := range map[string]string{"aes": "backup_encryption=AES256", "kms": "backup_kms_key=shop"} {
		s.host(name, "app/tools.py", "--set="+knob).want(backUp+name, "!exit 0…invalid_config…refuses backup_encryption…!try again")
	}
}

func TestMinIOWithAKeyEncryptsBackups(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	s.startMinIO("MINIO_KMS_SECRET_KEY=shop:" + base64.StdEncoding.EncodeToString(make([]byte, 32)))
	s.memoryHost("--set=backup_kms_key=shop").wantRoundTrip("")
	s.host("wrong", "app/tools.py", "--set=backup_kms_key=none").want(backUp+"2", "!exit 0…invalid_config…refuses backup_encryption")
}

func TestFrontEndMayRewriteAcceptEncoding(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	store := s.startMinIO()
	var isCompressed atomic.Bool
	store.inject(func(w http.ResponseWriter, r *http.Request) bool {
		r.Header.Set("Accept-Encoding", "gzip")
		store.real.ServeHTTP(w, r)
		isCompressed.CompareAndSwap(false, w.Header().Get("Content-Encoding") == "gzip")
		return true
	})
	s.memoryHost().wantRoundTrip("")
	if !isCompressed.Load() {
		t.Error("MinIO has compressed no answer")
	}
}

func TestBucketInTheHostNameAndInAnotherRegion(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	store := s.startMinIO("MINIO_DOMAIN=s3.test", "MINIO_SITE_REGION=eu-west-1")
	store.inject(func(w http.ResponseWriter, r *http.Request) bool {
		return r.Host != "vault.s3.test" && refuse(w, 403, "SecondLevelDomainForbidden")
	})
	// The proxy stands in for DNS.
	s.env = append(s.env, "AWS_ENDPOINT_URL=http://s3.test", "HTTP_PROXY="+store.proxy.URL, "NO_PROXY=127.0.0.1")
	s.memoryHost("--set=backup_addressing=virtual").wantRoundTrip("--set=backup_addressing=virtual")
	other := &node{site: s, name: "third"}
	other.want(restore, "!exit 0…backup_addressing=virtual")
	s.write("third.yaml", "backup_addressing: virtual\n")
	other.want(restore+" -c third.yaml", "exit 0…sessions=1")
}

func TestRoleWithoutARegionGetsANewKeyWhenItsKeyExpires(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	store := s.startMinIO()
	s.write("aws", "[profile base]\naws_access_key_id="+keyID+"\naws_secret_access_key="+keySecret+
		"\n[profile role]\nsource_profile=base\nrole_arn=arn:aws:iam::123456789012:role/backups\n")
	s.env = append(s.env, "AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_PROFILE=role", "AWS_CONFIG_FILE="+filepath.Join(s.dir, "aws"))
	s.env = append(s.env, "HTTPS_PROXY="+store.proxy.URL, "NO_PROXY=127.0.0.1") // A request for Amazon would end there.
	// The token of the first write expires.
	var expired atomic.Value
	store.inject(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodConnect {
			t.Errorf("a request was meant for %s", r.Host)
			return refuse(w, 403, "AccessDenied")
		}
		token := r.Header.Get("X-Amz-Security-Token")
		if r.Method == http.MethodPut {
			expired.CompareAndSwap(nil, token)
		}
		return expired.Load() == token && refuse(w, 400, "ExpiredToken")
	})
	(&node{site: s, name: "other"}).want(restore, "!exit 0…no key…AWS_ENDPOINT_URL_STS")
	s.env = append(s.env, "AWS_ENDPOINT_URL_STS="+store.proxy.URL)
	s.memoryHost().wantRoundTrip("")
}

func TestBackupAndRestoreOutlastHalfAMinuteWithoutTheStore(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const outage = 30 * time.Second
	s := newSite(t)
	store := s.startMinIO()
	h := s.memoryHost()
	h.fill("ann", "seed=1")
	h.want(backUp, "exit 0")

	t.Log("the port closes in the middle of a restore, and before a backup")
	var isReading atomic.Bool
	store.inject(func(_ http.ResponseWriter, r *http.Request) bool {
		if isRequest(r, "GET", "chunks") {
			isReading.Store(true)
			<-r.Context().Done()
		}
		return false
	})
	restored := s.begin((&node{site: s, name: "other"}).command(strings.Fields(restore)...))
	s.eventually("the restore reads", isReading.Load)
	s.check(store.proxy.Config.Close())
	store.inject(nil)
	backedUp := s.begin(h.command(strings.Fields(backUp)...))
	<-time.After(outage)
	listener, err := net.Listen("tcp", store.proxy.Listener.Addr().String())
	s.check(err)
	again := &httptest.Server{Listener: listener, Config: &http.Server{Handler: store, ReadHeaderTimeout: patience}}
	again.Start()
	defer again.Close()
	s.has(restored(), "exit 0…sessions=1…!empty")
	s.has(backedUp(), "exit 0")

	t.Log("a stop doesn't wait for the end of an outage")
	var isRefused atomic.Bool
	store.inject(func(w http.ResponseWriter, _ *http.Request) bool {
		isRefused.Store(true)
		return refuse(w, 503, "ServiceUnavailable")
	})
	backedUp = s.begin(h.command(strings.Fields(backUp)...))
	s.eventually("the backup is refused", isRefused.Load)
	began := time.Now()
	h.want("stop", "exit 0")
	s.has(backedUp(), "!exit 0…begun to stop")
	if took := time.Since(began); took > outage {
		t.Errorf("the stop took %s", took)
	}
}

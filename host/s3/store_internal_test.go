package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const endpoint = "https://example.com" // The certificate of httptest has this name.

// rig is a store whose every connection leads to one server of the test. integration/deploys has the tests with real stores.
type rig struct {
	*store

	mu   sync.Mutex
	seen []string // of each request: the host, the path, and the region of the signature
}

// newRig sets the variables, which are pairs of a name and a value, and leaves the SDK no other source of a key.
func newRig(t *testing.T, options bucket.Options, answer http.HandlerFunc, variables ...string) *rig {
	t.Helper()
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	for pair := range slices.Chunk(append([]string{
		"AWS_EC2_METADATA_DISABLED", "true", "AWS_CONFIG_FILE", os.DevNull, "AWS_SHARED_CREDENTIALS_FILE", os.DevNull,
		"AWS_ACCESS_KEY_ID", "id", "AWS_SECRET_ACCESS_KEY", "secret", "AWS_ENDPOINT_URL", endpoint,
	}, variables...), 2) {
		t.Setenv(pair[0], pair[1])
	}
	opened, err := Driver()(t.Context(), files.BucketURL{Bucket: "vault"}, options)
	if err != nil {
		t.Fatal(err)
	}
	g := &rig{}
	g.store, _ = opened.(*store)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g.mu.Lock()
		g.seen = append(g.seen, r.Host+r.URL.Path+" "+signedFor(r))
		g.mu.Unlock()
		answer(w, r)
	}))
	t.Cleanup(server.Close)
	t.Cleanup(g.Close)
	trusting, _ := server.Client().Transport.(*http.Transport)
	g.Proxy, g.TLSClientConfig = nil, trusting.TLSClientConfig.Clone()
	g.TLSClientConfig.ServerName = "example.com"
	g.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}
	return g
}

func (g *rig) wantSeen(t *testing.T, want ...string) {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	if !slices.Equal(g.seen, want) {
		t.Errorf("the store got %q, want %q", g.seen, want)
	}
}

func signedFor(r *http.Request) (region string) {
	return strings.Split(r.Header.Get("Authorization"), "/")[2]
}

func refuse(w http.ResponseWriter, status int, code, more string) {
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code>%s</Error>", code, more)
}

func accept(http.ResponseWriter, *http.Request) {}

func wantFault(t *testing.T, err error, hint string) {
	t.Helper()
	if err == nil || errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(errdefs.Of(err).Hint, hint) {
		t.Errorf("got %v, want invalid_config with the hint %q", err, hint)
	}
}

func TestAddressingPlacesTheBucketsName(t *testing.T) {
	for _, c := range []struct{ addressing, endpoint, want string }{
		{"auto", endpoint, "example.com/vault/k"},
		{"auto", "", "vault.s3.us-east-1.amazonaws.com/k"},
		{"path", "", "s3.us-east-1.amazonaws.com/vault/k"},
		{"virtual", endpoint, "vault.example.com/k"},
		{"virtual", "https://127.0.0.1", "127.0.0.1/vault/k"},
	} {
		g := newRig(t, bucket.Options{Addressing: c.addressing}, accept, "AWS_ENDPOINT_URL", c.endpoint)
		if err := g.Put(t.Context(), "k", nil); err != nil {
			t.Error(err)
		}
		g.wantSeen(t, c.want+" us-east-1")
	}
}

func TestAcceptEncodingIsSentButNotSigned(t *testing.T) {
	g := newRig(t, bucket.Options{}, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Accept-Encoding") != "identity" || strings.Contains(r.Header.Get("Authorization"), "accept-encoding") {
			t.Errorf("%s %s has %v", r.Method, r.URL, r.Header)
		}
		w.Header().Set("Content-Encoding", "gzip") // of an empty body
	})
	_, err := g.Get(t.Context(), bucket.Object{Key: "k"})
	if err := errors.Join(err, g.Put(t.Context(), "k", nil), g.Delete(t.Context(), "k"), g.List(t.Context(), "", nil)); err != nil {
		t.Error(err)
	}
}

func redirectTo(region string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(regionHeader, region)
		w.Header().Set("Location", "https://elsewhere.example.com/k")
		refuse(w, 307, "TemporaryRedirect", "<Endpoint>elsewhere.example.com</Endpoint>")
	}
}

func TestRegionIsFollowedAtTheSameHostAndKept(t *testing.T) {
	for _, refusal := range []http.HandlerFunc{redirectTo("eu-west-1"), func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, 400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>")
	}} {
		g := newRig(t, bucket.Options{}, func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); signedFor(r) != "eu-west-1" || string(body) != "data" {
				refusal(w, r)
			}
		})
		if err := errors.Join(g.Put(t.Context(), "a", []byte("data")), g.Put(t.Context(), "b", []byte("data"))); err != nil {
			t.Error(err)
		}
		g.wantSeen(t, "example.com/vault/a us-east-1", "example.com/vault/a eu-west-1", "example.com/vault/b eu-west-1")
	}
}

func TestRegionThatNeedsAnotherHostIsOnlyNamed(t *testing.T) {
	g := newRig(t, bucket.Options{}, redirectTo("eu-west-1"), "AWS_ENDPOINT_URL", "")
	wantFault(t, g.Put(t.Context(), "k", nil), "AWS_REGION=eu-west-1")
	g.wantSeen(t, "vault.s3.us-east-1.amazonaws.com/k us-east-1")

	g = newRig(t, bucket.Options{}, func(w http.ResponseWriter, r *http.Request) {
		redirectTo(map[string]string{"us-east-1": "eu-west-1", "eu-west-1": "us-east-1"}[signedFor(r)])(w, r)
	})
	wantFault(t, g.Put(t.Context(), "k", nil), "AWS_REGION=eu-west-1, and AWS_ENDPOINT_URL")
	g.wantSeen(t, "example.com/vault/k us-east-1", "example.com/vault/k eu-west-1")

	g = newRig(t, bucket.Options{}, redirectTo("x.example.com/"))
	wantFault(t, g.Put(t.Context(), "k", nil), "check the key, AWS_REGION")
	g.wantSeen(t, "example.com/vault/k us-east-1")
}

func TestRefusalIsNotRepeatedAndNamesItsCause(t *testing.T) {
	for _, c := range []struct {
		status                 int
		code, encryption, hint string
	}{
		{501, "NotImplemented", "AES256", "refuses backup_encryption: AES256"},
		{400, "InvalidArgument", "aws:kms", "refuses backup_encryption: aws:kms"},
		{400, "KMS.NotFoundException", "aws:kms", "backup_kms_key"},
		{403, "AccessDenied", "", "demand or forbid a backup_encryption"},
		{501, "NotImplemented", "", "AWS_ENDPOINT_URL"},
		{400, "PathStyleRequestNotAllowed", "AES256", "backup_addressing=virtual"},
		{403, "InvalidAccessKeyId", "AES256", "AWS_ACCESS_KEY_ID"},
		{403, "SignatureDoesNotMatch", "", "AWS_SECRET_ACCESS_KEY"},
	} {
		g := newRig(t, bucket.Options{Encryption: c.encryption}, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(regionHeader, "eu-west-1") // Stores name their region in any answer.
			refuse(w, c.status, c.code, "")
		})
		wantFault(t, g.Put(t.Context(), "k", nil), c.hint)
		g.wantSeen(t, "example.com/vault/k us-east-1")
	}
}

func TestRefusedKeyOfARoleIsFetchedAnew(t *testing.T) {
	var keys atomic.Int64
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `{"AccessKeyId": "K%d", "SecretAccessKey": "s", "Token": "t", "Expiration": %q}`,
			keys.Add(1), time.Now().Add(6*time.Hour).Format(time.RFC3339))
	}))
	defer source.Close()
	for code, status := range map[string]int{"ExpiredToken": 400, "TokenRefreshRequired": 400, "InvalidAccessKeyId": 403} {
		keys.Store(0)
		g := newRig(t, bucket.Options{}, func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(r.Header.Get("Authorization"), "=K1/") {
				refuse(w, status, code, "")
			}
		}, "AWS_ACCESS_KEY_ID", "", "AWS_SECRET_ACCESS_KEY", "", "AWS_CONTAINER_CREDENTIALS_FULL_URI", source.URL)
		if err := errors.Join(g.Put(t.Context(), "a", nil), g.Put(t.Context(), "b", nil)); err != nil || keys.Load() != 2 {
			t.Errorf("after %s, with %d keys: %v", code, keys.Load(), err)
		}
	}
}

func TestOutageOfARolesIssuerIsWaitedFor(t *testing.T) {
	const sdkAttempts = 3
	var asked atomic.Int64
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) <= sdkAttempts {
			panic(http.ErrAbortHandler) //nolint:forbidigo // net/http's way to drop a connection
		}
		_, _ = io.WriteString(w, `{"AccessKeyId": "K", "SecretAccessKey": "s"}`)
	}))
	defer source.Close()
	g := newRig(t, bucket.Options{}, accept, "AWS_ACCESS_KEY_ID", "", "AWS_SECRET_ACCESS_KEY", "", "AWS_CONTAINER_CREDENTIALS_FULL_URI", source.URL)
	g.hasAnswered.Store(true)
	if err := g.Put(t.Context(), "a", nil); err != nil {
		t.Error(err)
	}
}

func TestExpiredKeyThatNothingRenewsIsToldAsSuch(t *testing.T) {
	g := newRig(t, bucket.Options{}, func(w http.ResponseWriter, _ *http.Request) { refuse(w, 400, "ExpiredToken", "") },
		"AWS_SESSION_TOKEN", "old", "AWS_MAX_ATTEMPTS", "2")
	wantFault(t, g.Put(t.Context(), "k", nil), "the key has expired")
	g.wantSeen(t, "example.com/vault/k us-east-1", "example.com/vault/k us-east-1")
}

func TestSignatureFollowsTheStoresClock(t *testing.T) {
	g := newRig(t, bucket.Options{}, func(w http.ResponseWriter, r *http.Request) {
		now := time.Now().Add(time.Hour).UTC()
		w.Header().Set("Date", now.Format(http.TimeFormat))
		if signed, _ := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date")); now.Sub(signed).Abs() > 15*time.Minute {
			refuse(w, 403, "RequestTimeTooSkewed", "")
		}
	})
	if err := g.Put(t.Context(), "k", nil); err != nil {
		t.Error(err)
	}
}

func TestListingThatBreaksOffIsRepeated(t *testing.T) {
	const page = "<ListBucketResult><Contents><Key>a</Key></Contents><Contents><Key>b</Key></Contents></ListBucketResult>"
	var isRepeated atomic.Bool
	g := newRig(t, bucket.Options{}, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", fmt.Sprint(len(page)))
		_, _ = io.WriteString(w, page[:len(page)/2])
		if isRepeated.Swap(true) {
			_, _ = io.WriteString(w, page[len(page)/2:])
		}
	})
	listed := ""
	err := g.List(t.Context(), "", func(o bucket.Object) error {
		listed += o.Key
		return nil
	})
	if err != nil || listed != "ab" {
		t.Errorf("listed %q: %v", listed, err)
	}
}

func TestOnlyAnOutageIsWaitedFor(t *testing.T) {
	const soon, outage, always = 2 * time.Second, 30 * time.Second, time.Hour
	unavailable := &smithyhttp.ResponseError{Response: &smithyhttp.Response{Response: &http.Response{StatusCode: http.StatusServiceUnavailable}}, Err: io.EOF}
	refused := &smithyhttp.RequestSendError{Err: syscall.ECONNREFUSED}
	unknown := &smithyhttp.RequestSendError{Err: &net.DNSError{Err: "no such host", IsNotFound: true}}
	for name, c := range map[string]struct {
		err                       error
		hasAnswered               bool
		lasts, cancelAfter, until time.Duration
		want                      string // in the error; empty: none
	}{
		"503":                 {unavailable, false, outage, always, requestWait, ""},
		"closed port":         {refused, true, outage, always, requestWait, ""},
		"name that is gone":   {unknown, true, outage, always, requestWait, ""},
		"broken download":     {brokenBodyError{io.ErrUnexpectedEOF}, true, outage, always, requestWait, ""},
		"lasting 503":         {unavailable, true, always, always, requestWait, "503"},
		"lasting closed port": {refused, true, always, always, requestWait, "connection refused"},
		"wrong port":          {refused, false, always, always, soon, "connection refused"},
		"wrong name":          {unknown, false, always, always, 0, "no such host"},
		"short object":        {brokenBodyError{io.EOF}, true, always, always, soon, "EOF"},
		"cancel":              {unavailable, true, always, soon, soon, "while it waited for the store"},
	} {
		g := newRig(t, bucket.Options{}, accept)
		g.hasAnswered.Store(c.hasAnswered)
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.cancelAfter)
			defer cancel()
			began := time.Now()
			err := g.request(ctx, "list", 0, func(context.Context, func(*s3.Options)) error {
				if time.Since(began) < c.lasts {
					return c.err
				}
				return nil
			})
			if took := time.Since(began); took > c.until || (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s: after %s: %v", name, took, err)
			}
			if err != nil && c.until == requestWait && g.hasAnswered.Load() {
				t.Errorf("%s: the next backup would wait again", name)
			}
		})
	}
}

func TestEndpointWithoutASchemeIsAFaultOfTheConfiguration(t *testing.T) {
	for _, address := range []string{"127.0.0.1:9000", "localhost:9000", "example.com"} {
		g := newRig(t, bucket.Options{}, accept, "AWS_ENDPOINT_URL", address)
		wantFault(t, g.Put(t.Context(), "k", nil), "http://localhost:9000")
		g.wantSeen(t)
	}
}

package link_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestNewNodeIsToldWhatIsAtTheAddress(t *testing.T) {
	t.Parallel()
	a, _ := newAuthority(t)
	page := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	plainWeb, secureWeb := httptest.NewServer(page), httptest.NewTLSServer(page)
	t.Cleanup(plainWeb.Close)
	t.Cleanup(secureWeb.Close)
	gone, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := gone.Close(); err != nil {
		t.Fatal(err)
	}
	secure, plain := startLink(t, loadIdentity(t, signedNode(t, a, "one"))).Addr(), startLink(t, nil).Addr()
	for _, c := range []struct {
		what, addr string
		secure     bool
		want       errdefs.Reason
		text       string
	}{
		{"a node with TLS", secure, true, "", ""},
		{"a node with TLS, for one without", secure, false, errdefs.WrongCluster, "without cluster_insecure"},
		{"a node without TLS", plain, false, "", ""},
		{"a node without TLS, for one with it", plain, true, errdefs.WrongCluster, "with cluster_insecure=true"},
		{"a web server", plainWeb.Listener.Addr().String(), true, errdefs.InvalidConfig, "an HTTP server"},
		{"a web server, without TLS", plainWeb.Listener.Addr().String(), false, errdefs.InvalidConfig, "an HTTP server"},
		{"a web server with TLS", secureWeb.Listener.Addr().String(), true, errdefs.InvalidConfig, "a TLS server"},
		{"nothing", gone.Addr().String(), true, errdefs.HostUnreachable, "refused"},
	} {
		err := link.Probe(t.Context(), c.addr, c.secure)
		if errdefs.ReasonOf(err) != c.want || err != nil && !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: %v; want %q and %q", c.what, err, c.want, c.text)
		}
	}
}

package postgres

import (
	"crypto/tls"
	"encoding/pem"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
)

// Some versions of pgx connect in spite of these guards, which psql enforces.
func TestGuardsOfTheURLRefuseAServerThatFailsThem(t *testing.T) {
	t.Setenv("HOME", t.TempDir()) // It has no root.crt.
	address := serveWithoutPassword(t, certificateOfAnotherName(t))
	for guards, connects := range map[string]bool{
		"sslmode=require":                         true,
		"sslmode=require&channel_binding=require": false,
		"sslmode=verify-ca":                       false,
	} {
		if err := connect(t, "postgres://app:word@"+address+"/shop?"+guards); (err == nil) != connects {
			t.Errorf("with %s, connecting gives %v", guards, err)
		}
	}
}

func connect(t *testing.T, url string) error {
	t.Helper()
	config, err := pgx.ParseConfig(url)
	if err != nil {
		return err
	}
	adjust(config)
	config.ValidateConnect = nil // The test's server answers no query.
	conn, err := pgx.ConnectConfig(t.Context(), config)
	if err != nil {
		return err
	}
	return conn.Close(t.Context())
}

// certificateOfAnotherName returns a certificate that the system's roots accept, and that isn't for localhost.
func certificateOfAnotherName(t *testing.T) tls.Certificate {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	roots := filepath.Join(t.TempDir(), "roots.pem")
	if err := os.WriteFile(roots, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", roots)
	return server.TLS.Certificates[0]
}

// serveWithoutPassword starts a server that admits each client over TLS, and returns its address with the name localhost.
func serveWithoutPassword(t *testing.T, certificate tls.Certificate) string {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			serving.Go(func() { admit(conn, certificate) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		serving.Wait()
	})
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	return net.JoinHostPort("localhost", port)
}

// admit ignores errors, since a client that refuses the server hangs up at some point.
func admit(conn net.Conn, certificate tls.Certificate) {
	defer conn.Close()
	_, _ = pgproto3.NewBackend(conn, conn).ReceiveStartupMessage()
	_, _ = conn.Write([]byte("S"))
	secured := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{certificate}})
	backend := pgproto3.NewBackend(secured, secured)
	_, _ = backend.ReceiveStartupMessage()
	backend.Send(&pgproto3.AuthenticationOk{})
	backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	_ = backend.Flush()
	_, _ = backend.Receive()
}

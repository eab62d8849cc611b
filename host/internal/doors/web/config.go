package web

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/edge"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Config says where a server listens, and whom it answers.
type Config struct {
	Address        string   // HOST:PORT
	Cert, Key      string   // PEM files; empty: no TLS, unless OwnAuthority
	OwnAuthority   bool     // the certificate is signed by an authority in Dir
	AwaitsSeed     bool     // that authority comes from [Server.OpenAuthority]
	Plain          bool     // a proxy ends TLS, so the address may be beyond loopback without it
	ClientCA       string   // PEM file; empty: no client is asked for a certificate
	Hosts          []string // the server's names, beside the names of the machine
	Dir            string   // the data directory
	Tokens         string   // the folder of the tokens; empty: there are no tokens
	MaxConnections int
	Edge           edge.Config
}

func (c Config) hasTLS() bool { return c.Cert != "" || c.OwnAuthority }

// isLocal reports whether the server counts on its clients being on this machine. A mesh's proxy
// connects from loopback too, so that never holds with Plain.
func (c Config) isLocal() bool { return !c.hasTLS() && !c.Plain }

// Check is CheckKnobs, and also reads the files.
func (c Config) Check() error {
	if err := c.CheckKnobs(); err != nil {
		return err
	}
	_, err := c.tls(nil)
	return err
}

// CheckKnobs refuses what is wrong on any machine, such as an address beyond loopback with neither
// TLS nor Plain.
func (c Config) CheckKnobs() error {
	switch {
	case (c.Cert == "") != (c.Key == ""):
		return errdefs.New(errdefs.InvalidConfig, "http_tls_cert and http_tls_key belong together, and only one is set")
	case c.Cert != "" && c.OwnAuthority:
		return errdefs.New(errdefs.InvalidConfig, "http_tls_auto makes a certificate, and http_tls_cert names one: set one of them")
	case c.Plain && (c.hasTLS() || c.ClientCA != ""):
		return errdefs.New(errdefs.InvalidConfig, "http_plain means a port without TLS, so it can't have http_tls_auto, http_tls_cert or http_client_ca")
	case c.isLocal() && (!isLoopback(c.Address) || c.ClientCA != ""):
		e := errdefs.New(errdefs.InvalidConfig, "http_listen %s needs TLS: it's beyond loopback, or has http_client_ca", c.Address)
		e.Hint = "set http_tls_auto=true, or http_tls_cert and http_tls_key; behind a proxy that ends TLS, set http_plain=true; a port alone means loopback"
		return e
	}
	return nil
}

func hostOf(address string) string { return strings.ToLower((&url.URL{Host: address}).Hostname()) }

func isLoopback(address string) bool {
	host := hostOf(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// tls reads the certificates' files for one connection. Session tickets are off, because a resumed
// connection wouldn't be checked against those files.
func (c Config) tls(own *authority) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}, SessionTicketsDisabled: true}
	if own != nil {
		cfg.GetCertificate = own.certificate
	}
	if c.Cert != "" {
		pair, err := c.keyPair()
		if err != nil {
			return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "http_tls_cert and http_tls_key")
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	if c.ClientCA == "" {
		return cfg, nil
	}
	text, err := readPEM(c.ClientCA)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "http_client_ca")
	}
	cfg.ClientAuth, cfg.ClientCAs = tls.VerifyClientCertIfGiven, x509.NewCertPool()
	if !cfg.ClientCAs.AppendCertsFromPEM(text) {
		return nil, errdefs.New(errdefs.InvalidConfig, "http_client_ca: %s has no certificate in PEM", c.ClientCA)
	}
	return cfg, nil
}

func (c Config) keyPair() (tls.Certificate, error) {
	cert, err := readPEM(c.Cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := readPEM(c.Key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

func readPEM(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if text, notText := userfile.Text(content); notText == nil { // PEM allows any bytes around its blocks.
		content = text
	}
	return content, err
}

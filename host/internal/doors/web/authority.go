package web

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	authorityLife   = 10 * 365 * 24 * time.Hour
	certificateLife = 30 * 24 * time.Hour
)

// authority signs the listener's certificate, which is kept only in memory. The cluster's authority
// can't do that, because its key needn't be on this machine.
type authority struct {
	pair    tls.Certificate
	hosts   []string
	current atomic.Pointer[tls.Certificate]
}

// openAuthority reads the authority, and first makes it if the data directory has none. seed is nil, or is that of [Server.OpenAuthority].
func openAuthority(cfg Config, seed []byte) (*authority, error) {
	if cfg.Dir == "" {
		return nil, errors.New("it needs a data directory")
	}
	cert, key := filepath.Join(cfg.Dir, "http-ca.crt"), filepath.Join(cfg.Dir, "http-ca.key")
	if _, err := os.Stat(cert); errors.Is(err, fs.ErrNotExist) {
		if err := createAuthority(cert, key, seed); err != nil {
			return nil, err
		}
	}
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("%s with %s: %w; restore both, or remove the first to get a new authority, which clients must then trust", cert, key, err)
	}
	hosts := slices.Concat(machineNames(), []string{hostOf(cfg.Address)}, cfg.Hosts)
	return &authority{pair: pair, hosts: hosts}, nil
}

// OpenAuthority lets a server with Config.AwaitsSeed make its certificate. It must precede Serve. Servers that make their
// authorities from one secret seed have the same key and name, so a client that trusts one trusts all. A nil seed is a random one.
func (s *Server) OpenAuthority(seed []byte) (err error) {
	if !s.cfg.OwnAuthority {
		return nil
	}
	if s.authority, err = openAuthority(s.cfg, seed); err != nil {
		return errdefs.Wrap(errdefs.InvalidConfig, err, "http_tls_auto")
	}
	return nil
}

// keyOf derives an authority's key and name from a seed.
func keyOf(seed []byte) (_ *ecdsa.PrivateKey, name string, err error) {
	const keySize, nameSize = 32, 4
	if seed == nil {
		seed = []byte(rand.Text() + rand.Text())
	}
	derived, err := hkdf.Key(sha256.New, seed, nil, "snakepit http authority", keySize+nameSize)
	if err != nil {
		return nil, "", err
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), derived[:keySize])
	return key, fmt.Sprintf("Snakepit HTTP %X", derived[keySize:]), err
}

func createAuthority(certFile, keyFile string, seed []byte) error {
	own, name, err := keyOf(seed)
	if err != nil {
		return err
	}
	pair, err := signKey(own, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}, authorityLife, nil)
	if err != nil {
		return err
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		return err
	}
	if err := files.Replace(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), files.Options{}); err != nil {
		return err
	}
	// The certificate comes last: a start that finds none makes both files anew.
	return files.Replace(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}), files.Options{})
}

func machineNames() []string {
	all := []string{"localhost"}
	if name, err := os.Hostname(); err == nil {
		all = append(all, name)
	}
	addresses, _ := net.InterfaceAddrs() // after an error, the operator can list the addresses in http_hosts
	for _, a := range addresses {
		if network, ok := a.(*net.IPNet); ok {
			all = append(all, network.IP.String())
		}
	}
	return all
}

// certificate returns the listener's certificate, and replaces it when half of its life is over.
func (a *authority) certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	if c := a.current.Load(); c != nil && time.Until(c.Leaf.NotAfter) > certificateLife/2 {
		return c, nil
	}
	leaf := &x509.Certificate{Subject: pkix.Name{CommonName: "Snakepit"}, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	for _, host := range a.hosts {
		if ip := net.ParseIP(host); ip != nil {
			leaf.IPAddresses = append(leaf.IPAddresses, ip)
		} else {
			leaf.DNSNames = append(leaf.DNSNames, host)
		}
	}
	c, err := sign(leaf, certificateLife, &a.pair)
	a.current.Store(c)
	return c, err
}

// sign makes a key, and a certificate for it from the template c. If by is nil, the new key signs it.
func sign(c *x509.Certificate, life time.Duration, by *tls.Certificate) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	return signKey(key, c, life, by)
}

func signKey(key *ecdsa.PrivateKey, c *x509.Certificate, life time.Duration, by *tls.Certificate) (*tls.Certificate, error) {
	c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(life)
	if by == nil {
		by = &tls.Certificate{Leaf: c, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, by.Leaf, key.Public(), by.PrivateKey)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

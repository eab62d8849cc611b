package link

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// IssueNode makes a node's certificate in a folder that has the authority's key. It
// keeps a certificate that serves the node. It replaces an expired certificate, and also the
// certificate of another node, which this machine had before it lost its data. No running node may
// use the folder then. hosts are the names and addresses by which clients reach the node.
//
// Errors: invalid_config for files that can't be used.
func IssueNode(dir, node string, hosts []string) (Files, error) {
	files := NodeFiles(dir)
	if exists(files.Certificate) && !files.isOutdated(node) {
		return files, files.checkNode(node)
	}
	a, err := OpenAuthority(dir)
	if err != nil {
		return files, err
	}
	return files, a.reissue(files, hosts, func(request []byte) ([]byte, error) { return a.Sign(request, node) })
}

// NamesAnother reports whether the certificate in a folder names a node other than the given node.
// [IssueNode] and [Join] replace such a certificate.
func NamesAnother(dir, node string) bool {
	c, err := readCertificate(NodeFiles(dir).Certificate)
	if err != nil {
		return false
	}
	who := whoFromCertificate(c)
	return who.Kind == Node && who.Name != "" && who.Name != node
}

// isOutdated reports whether a certificate has expired or names another node. It's false
// for a certificate that names no node, because such a certificate comes from an outside authority,
// and nobody here can replace it.
func (f Files) isOutdated(node string) bool {
	c, err := readCertificate(f.Certificate)
	if err != nil {
		return false
	}
	who := whoFromCertificate(c)
	namesNode := who.Kind == Node && who.Name != ""
	return namesNode && (who.Name != node || time.Now().After(c.NotAfter))
}

// CheckNode checks the certificate of a node that can't get a new certificate, because its folder
// lacks the authority's key, and it asks no member with a token.
//
// Errors: invalid_config, with what gives the node a certificate.
func CheckNode(dir, node string) error {
	files := NodeFiles(dir)
	if exists(files.Certificate) && !files.isOutdated(node) {
		return files.checkNode(node)
	}
	e := errdefs.New(errdefs.InvalidConfig, "%s has no valid certificate of this node, and no ca-key.pem to make one", dir)
	e.Hint = "a node that joins gets one for a --join-token, of `snakepit cluster token` on a member. Else copy ca.pem and ca-key.pem there, from where the authority was made. If that key is lost, move the folder away, and make a new authority: `snakepit cluster init-tls --dir " + dir + "`"
	return e
}

// HasAuthority reports whether a folder of certificates has the authority's key.
func HasAuthority(dir string) bool { return exists(filepath.Join(dir, authorityKeyFile)) }

// IssueNode makes a node's key and certificate, and writes them into a folder with the
// authority's certificate. It never overwrites a file. A key without a certificate is
// used again.
func (a *Authority) IssueNode(dir, node string, hosts []string) (Files, error) {
	return NodeFiles(dir), a.issue(NodeFiles(dir), hosts, func(request []byte) ([]byte, error) { return a.Sign(request, node) })
}

// IssueClientAs is like [Authority.IssueNode], for a client with a role. See [Authority.SignClientAs] for offers.
func (a *Authority) IssueClientAs(dir, name string, role Role, offers ...string) (Files, error) {
	f := NodeFiles(dir)
	f.Certificate, f.Key = filepath.Join(dir, clientFile), filepath.Join(dir, clientKeyFile)
	return f, a.issue(f, nil, func(request []byte) ([]byte, error) { return a.SignClientAs(request, name, role, offers...) })
}

func (a *Authority) issue(f Files, hosts []string, sign func([]byte) ([]byte, error)) error {
	if exists(f.Certificate) {
		return writeNew(f.Certificate, nil) // returns the error exists
	}
	return a.reissue(f, hosts, sign)
}

// reissue is issue where a certificate may be replaced.
func (a *Authority) reissue(f Files, hosts []string, sign func([]byte) ([]byte, error)) error {
	key, err := f.key()
	if err != nil {
		return err
	}
	request, err := Request(key, hosts)
	if err != nil {
		return err
	}
	certificate, err := sign(request)
	if err != nil {
		return err
	}
	if err := f.writeAuthority(a.PEM()); err != nil {
		return err
	}
	return replace(f.Certificate, certificate)
}

// Request makes a certificate request for a key. hosts are the names and addresses by
// which clients reach its node.
func Request(key *ecdsa.PrivateKey, hosts []string) ([]byte, error) {
	r := &x509.CertificateRequest{}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			r.IPAddresses = append(r.IPAddresses, ip)
		} else if h != "" {
			r.DNSNames = append(r.DNSNames, h)
		}
	}
	return x509.CreateCertificateRequest(rand.Reader, r, key)
}

// key reads the key that an earlier attempt has left, or makes a new one.
func (f Files) key() (*ecdsa.PrivateKey, error) {
	if exists(f.Key) {
		return readECKey(f.Key)
	}
	if err := os.MkdirAll(filepath.Dir(f.Key), 0o700); err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "the folder of certificates")
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	content, err := encodeKey(key)
	if err != nil {
		return nil, err
	}
	return key, replace(f.Key, content)
}

func readECKey(path string) (*ecdsa.PrivateKey, error) {
	content, err := readKey(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(content)
	if block == nil {
		return nil, errdefs.New(errdefs.InvalidConfig, "%s has no key", path)
	}
	key, err := x509.ParseECPrivateKey(block.Bytes)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "the key %s", path)
	}
	return key, nil
}

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), nil
}

// writeAuthority writes the authority's certificate if there is none. It refuses a
// folder with another authority's.
func (f Files) writeAuthority(authority []byte) error {
	if !exists(f.Authority) {
		return replace(f.Authority, authority)
	}
	there, err := readFile(f.Authority)
	if err != nil {
		return err
	}
	for block, rest := pem.Decode(authority); block != nil; block, rest = pem.Decode(rest) {
		if containsCertificate(there, block.Bytes) {
			return nil
		}
	}
	e := errdefs.New(errdefs.WrongCluster, "%s is of another cluster's authority", f.Authority)
	e.Hint = "give this node a folder of its own for its certificates"
	return e
}

// containsCertificate reports whether a PEM file has that certificate.
func containsCertificate(content, der []byte) bool {
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if string(block.Bytes) == string(der) {
			return true
		}
	}
	return false
}

// checkNode refuses the files of another node or of a client.
func (f Files) checkNode(node string) error {
	m, err := f.read()
	if err != nil {
		return err
	}
	return m.who.checkNode(node, f.Certificate)
}

// checkNode refuses every identity except that node's. A node's certificate without an
// id may be any node's.
func (w Who) checkNode(node, path string) error {
	nameFits := w.Name == "" || w.Name == node || node == ""
	if w.Kind == Node && nameFits {
		return nil
	}
	e := errdefs.New(errdefs.InvalidConfig, "%s is of %s %q, and this is node %q", path, w.Kind, w.Name, node)
	e.Hint = "each node has a certificate of its own: move that one and its key away to get one"
	return e
}

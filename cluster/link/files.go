package link

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The files in a folder of certificates (the knob tls_dir). The authority's key is only
// on machines that may sign for new nodes.
const (
	authorityFile    = "ca.pem"
	authorityKeyFile = "ca-key.pem"
	nodeFile         = "node.pem"
	nodeKeyFile      = "node-key.pem"
	clientFile       = "client.pem"
	clientKeyFile    = "client-key.pem"
)

// Files are the paths of an identity's files, which are PEM.
type Files struct {
	Certificate string // the identity's own certificate, followed by its issuers' if there are several
	Key         string // the key of Certificate; no other user may read it
	Authority   string // the certificates of the authority that the cluster trusts
}

// NodeFiles are the paths of a node's files in a folder of certificates.
func NodeFiles(dir string) Files {
	return Files{Certificate: filepath.Join(dir, nodeFile), Key: filepath.Join(dir, nodeKeyFile), Authority: filepath.Join(dir, authorityFile)}
}

// AuthorityFiles are the paths of the authority's own certificate and key in a folder of certificates.
func AuthorityFiles(dir string) Files {
	certificate := filepath.Join(dir, authorityFile)
	return Files{Certificate: certificate, Key: filepath.Join(dir, authorityKeyFile), Authority: certificate}
}

// ClientFiles are the paths of a client's files in a folder of certificates. If the
// folder has a node's certificate and none of a client, ClientFiles returns the node's paths.
func ClientFiles(dir string) Files {
	f := Files{Certificate: filepath.Join(dir, clientFile), Key: filepath.Join(dir, clientKeyFile), Authority: filepath.Join(dir, authorityFile)}
	if node := NodeFiles(dir); !exists(f.Certificate) && exists(node.Certificate) {
		return node
	}
	return f
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// material is the content of the files after one reading. It's never changed.
type material struct {
	certificate tls.Certificate
	authority   *x509.CertPool
	root        *x509.Certificate // the authority's certificate at the end of the chain
	who         Who
}

// maxFile is the largest file of certificates that is read, in bytes.
const maxFile = 1 << 20

func (f Files) read() (*material, error) {
	content, err := readFile(f.Certificate)
	if err != nil {
		return nil, err
	}
	key, err := readKey(f.Key)
	if err != nil {
		return nil, err
	}
	authority, err := readFile(f.Authority)
	if err != nil {
		return nil, err
	}
	certificate, err := tls.X509KeyPair(content, key)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "the certificate %s and its key %s", f.Certificate, f.Key)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(authority) {
		return nil, errdefs.New(errdefs.InvalidConfig, "%s has no certificate", f.Authority)
	}
	root, err := f.rootOf(certificate, pool)
	if err != nil {
		return nil, err
	}
	return &material{certificate: certificate, authority: pool, root: root, who: whoFromCertificate(certificate.Leaf)}, nil
}

// rootOf checks that the certificate is valid now and of the authority. It returns the
// authority's certificate at the end of the chain.
func (f Files) rootOf(certificate tls.Certificate, pool *x509.CertPool) (*x509.Certificate, error) {
	if err := checkValidity(f.Certificate, certificate.Leaf); err != nil {
		return nil, err
	}
	chains, err := certificate.Leaf.Verify(x509.VerifyOptions{
		Roots: pool, Intermediates: intermediates(certificate), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "%s isn't of the authority in %s", f.Certificate, f.Authority)
	}
	return chains[0][len(chains[0])-1], nil
}

// checkValidity refuses a certificate that has expired or isn't valid yet.
func checkValidity(path string, c *x509.Certificate) error {
	const day = "2006-01-02 15:04 MST"
	now := time.Now()
	if now.After(c.NotAfter) {
		e := errdefs.New(errdefs.InvalidConfig, "%s has expired, on %s", path, c.NotAfter.UTC().Format(day))
		e.Hint = "put a new one in its place; a running host takes it up"
		return e
	}
	if now.Before(c.NotBefore) {
		e := errdefs.New(errdefs.InvalidConfig, "%s isn't valid before %s", path, c.NotBefore.UTC().Format(day))
		e.Hint = "is this machine's clock right?"
		return e
	}
	return nil
}

func intermediates(cert tls.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, der := range cert.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			pool.AddCert(c)
		}
	}
	return pool
}

// readFile reads a file of certificates, in any encoding that the file marks. PEM hides
// a certificate behind a byte-order mark, and a chain would miss its first certificate.
func readFile(path string) ([]byte, error) {
	st, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		e := errdefs.New(errdefs.InvalidConfig, "there's no %s", path)
		e.Hint = "`snakepit cluster init-tls` makes an authority, and a token lets a node get its certificate"
		return nil, e
	}
	if err == nil && st.Size() > maxFile {
		err = fmt.Errorf("%d bytes are no certificate", st.Size())
	}
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "a file of certificates")
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "a file of certificates")
	}
	if text, err := userfile.Text(content); err == nil {
		return text, nil
	}
	return content, nil // it's no text, and so no PEM: the caller says what it has to be
}

// readKey reads a key's file. It refuses a file that other users may read.
func readKey(path string) ([]byte, error) {
	content, err := readFile(path)
	if err != nil {
		return nil, err
	}
	st, err := os.Stat(path)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "a file of certificates")
	}
	if others := forbiddenMode(st); others != 0 {
		e := errdefs.New(errdefs.InvalidConfig, "the key %s is open to others: its mode is %#o", path, st.Mode().Perm())
		e.Hint = "chmod 600 " + path
		return nil, e
	}
	return content, nil
}

func readCertificate(path string) (*x509.Certificate, error) {
	content, err := readFile(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(content)
	if block == nil {
		return nil, errdefs.New(errdefs.InvalidConfig, "%s has no certificate", path)
	}
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "%s", path)
	}
	return c, nil
}

// writeNew writes a new file with mode 0600. It never overwrites a file.
func writeNew(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		e := errdefs.New(errdefs.Exists, "%s is there already", path)
		e.Hint = "move it away to make a new one"
		return e
	}
	if err != nil {
		return errdefs.Wrap(errdefs.InvalidConfig, err, "a file of certificates")
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}

// replace writes a file with mode 0600, atomically and durably.
func replace(path string, content []byte) error {
	if err := files.Replace(path, content, files.Options{Temp: path + ".next-", Unique: true, Sync: files.SyncContent}); err != nil {
		return errdefs.Wrap(errdefs.InvalidConfig, err, "a file of certificates")
	}
	if err := files.SyncDir(filepath.Dir(path)); err != nil {
		return errdefs.Wrap(errdefs.InvalidConfig, err, "the folder of certificates")
	}
	return nil
}

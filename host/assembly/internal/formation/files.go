package formation

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	promiseFile      = "founding.json" // in the registry's folder, so that it's lost only with the node's id
	draftFolder      = "authority.next"
	authorityFile    = "ca.pem"
	authorityKeyFile = "ca-key.pem"
)

func readPromise(dir string) (p promise, err error) {
	path := filepath.Join(dir, promiseFile)
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return promise{}, nil
	}
	if err == nil {
		err = json.Unmarshal(content, &p)
	}
	if err != nil {
		e := errdefs.Wrap(errdefs.InvalidConfig, err, "read %s", path)
		e.Hint = "this node is no member yet: start it with an empty data directory"
		return promise{}, e
	}
	return p, nil
}

// keep makes a promise durable, and only then lets other nodes see it.
func (n *Node) keep(next promise) error {
	n.mu.Lock()
	was := n.promise
	n.mu.Unlock()
	if next.Founded == was.Founded && next.Pledge.GetId() == was.Pledge.GetId() && next.Pledge.GetBallot() == was.Pledge.GetBallot() {
		return nil
	}
	content, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := writeDurably(n.cfg.Dir, promiseFile, content); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.promise = next
	return nil
}

// authority is a cluster's certificate authority as PEM.
type authority struct{ certificates, key []byte }

func readAuthority(dir string) (authority, error) {
	certificates, err := os.ReadFile(filepath.Join(dir, authorityFile))
	if err != nil {
		return authority{}, err
	}
	key, err := os.ReadFile(filepath.Join(dir, authorityKeyFile))
	return authority{certificates, key}, err
}

// makeAuthority gives the cluster a new authority. It's made in another folder first, so that a crash
// leaves no key without its certificate.
func (n *Node) makeAuthority() error {
	draft := filepath.Join(n.cfg.Dir, draftFolder)
	if _, err := link.OpenAuthority(draft); err != nil {
		if err := os.RemoveAll(draft); err != nil {
			return err
		}
		if _, err := link.NewAuthority(draft, "snakepit cluster"); err != nil {
			return err
		}
	}
	made, err := readAuthority(draft)
	if err != nil {
		return err
	}
	if err := n.adopt(made); err != nil {
		return err
	}
	return os.RemoveAll(draft)
}

// MakeAuthority gives a first node without a secret its authority, unless tlsDir has the certificate of another one.
// dir is the registry's folder.
func MakeAuthority(dir, tlsDir string) error {
	if exists(filepath.Join(tlsDir, authorityFile)) && !exists(filepath.Join(dir, draftFolder)) {
		return nil
	}
	founder := &Node{cfg: Config{Dir: dir, TLSDir: tlsDir}}
	return founder.makeAuthority()
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// adopt stores the cluster's authority. The key comes last, since it marks the folder as complete.
func (n *Node) adopt(a authority) error {
	dir := n.cfg.TLSDir
	present, err := os.ReadFile(filepath.Join(dir, authorityFile))
	same := err == nil && slices.Equal(firstCertificate(present), firstCertificate(a.certificates))
	if err == nil && !same {
		if err := n.setCertificatesAside(); err != nil {
			return err
		}
	}
	if !same {
		if err := writeDurably(dir, authorityFile, a.certificates); err != nil {
			return err
		}
	}
	if same && link.HasAuthority(dir) {
		return nil
	}
	return writeDurably(dir, authorityKeyFile, a.key)
}

// setCertificatesAside makes room for the cluster's authority on a node that is no member yet. A folder
// that the operator has named may serve something else, and stays.
func (n *Node) setCertificatesAside() error {
	dir := n.cfg.TLSDir
	if !n.cfg.OwnsTLSDir || n.cluster != "" || n.cfg.Registry() != nil {
		e := errdefs.New(errdefs.WrongCluster, "%s has the certificates of another authority than the cluster's", dir)
		e.Hint = "move that folder away: the node gets new certificates for the secret"
		return e
	}
	aside := fmt.Sprintf("%s.former-%d", dir, time.Now().Unix())
	n.log.Error("the certificates here aren't of this cluster's authority, and are set aside", "to", aside)
	return os.Rename(dir, aside)
}

// certifiedAddresses lists the addresses in a node's certificate. The one at which it joined is among them.
func certifiedAddresses(dir string) (all []netip.Addr) {
	content, _ := os.ReadFile(link.NodeFiles(dir).Certificate) // a new node has none
	c, err := x509.ParseCertificate(firstCertificate(content))
	if err != nil {
		return nil
	}
	for _, ip := range c.IPAddresses {
		if a, ok := netip.AddrFromSlice(ip); ok {
			all = append(all, a.Unmap())
		}
	}
	return all
}

func firstCertificate(content []byte) []byte {
	text, _ := userfile.Text(content) // what is no text has no certificate
	if block, _ := pem.Decode(text); block != nil {
		return block.Bytes
	}
	return nil
}

// writeDurably replaces a file at once. Only its owner may read it.
func writeDurably(dir, name string, content []byte) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	path := filepath.Join(dir, name)
	return files.Replace(path, content, files.Options{Temp: path + ".next"})
}

package link

import (
	"context"
	"crypto/x509"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
)

// A client's certificate has these URIs beside its name and its role. Nodes of earlier versions ignore them.
const (
	offerScheme  = "snakepit-offer"  // a pattern of the host tools that the client may offer
	issuedScheme = "snakepit-issued" // in milliseconds since 1970; NotBefore is earlier, to allow for clocks that are behind
)

// ClientsFolder is the folder in an authority's folder that has a folder for each client and operator.
const ClientsFolder = "clients"

func grantURIs(offers []string, issued time.Time) []*url.URL {
	uris := []*url.URL{{Scheme: issuedScheme, Opaque: strconv.FormatInt(issued.UnixMilli(), 10)}}
	for _, pattern := range offers {
		uris = append(uris, &url.URL{Scheme: offerScheme, Opaque: pattern})
	}
	return uris
}

// describe reads the certificate of a client or an operator. It returns nil for any other certificate.
func describe(c *x509.Certificate) *access.Certificate {
	who := whoFromCertificate(c)
	if who.Kind != Client {
		return nil
	}
	d := &access.Certificate{Name: who.Name, Serial: c.SerialNumber.Text(16), IsOperator: who.MayOperate(), Issued: c.NotBefore, Expires: c.NotAfter}
	for _, u := range c.URIs {
		switch stamp, err := strconv.ParseInt(u.Opaque, 10, 64); {
		case u.Scheme == offerScheme:
			d.Offers = append(d.Offers, u.Opaque)
		case u.Scheme == issuedScheme && err == nil:
			d.Issued = time.UnixMilli(stamp).UTC()
		}
	}
	return d
}

// CallerCertificate describes the certificate of the client or operator that has made a call. It's nil for a node, and
// without TLS.
func CallerCertificate(ctx context.Context) *access.Certificate {
	if chain := identityOf(ctx).ConnectionState().PeerCertificates; len(chain) > 0 {
		return describe(chain[0])
	}
	return nil
}

// Issued describes the certificates in the [ClientsFolder] of an authority's folder. It leaves out those that can't be read.
func Issued(dir string) (all []access.Certificate) {
	paths, _ := fs.Glob(os.DirFS(dir), ClientsFolder+"/*/"+clientFile) // the pattern is well-formed
	for _, path := range paths {
		if c, err := readCertificate(filepath.Join(dir, path)); err == nil && describe(c) != nil {
			all = append(all, *describe(c))
		}
	}
	return all
}

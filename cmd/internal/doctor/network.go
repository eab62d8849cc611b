package doctor

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"time"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/joining"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

const (
	dialTimeout = 3 * time.Second
	renewBefore = 30 * 24 * time.Hour
)

// ports checks that the configured ports are free, unless a running host holds them itself.
func (d Doctor) ports(ctx context.Context, running bool) {
	for _, address := range []string{d.Config.HTTPAddress(), d.Config.HealthAddress(), d.Config.ClusterListen} {
		if address == "" || running {
			continue
		}
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
		if err != nil {
			d.failed("ports", err, "stop the program that uses the port, or choose another port")
			continue
		}
		_ = l.Close() // it has had no client
		d.okf("ports", "%s is free", address)
	}
}

func (d Doctor) certificates() {
	cert, _, clients := d.Config.HTTPFiles()
	files := []string{cert, clients}
	if path := d.Config.ClusterSecretPath(); path != "" {
		d.clusterSecret(path) // the node makes and renews its own certificate
	} else if dir := d.Config.TLSDir; dir != "" {
		files = append(files, link.NodeFiles(dir).Certificate, link.NodeFiles(dir).Authority)
	}
	for _, file := range files {
		if file != "" {
			d.certificate(file)
		}
	}
}

func (d Doctor) clusterSecret(path string) {
	if _, err := joining.ReadSecret(path); err != nil {
		d.failed("certificates", err, "fix the file before the node starts")
		return
	}
	d.okf("certificates", "%s has a secret, for which the node gets its certificate", path)
}

func (d Doctor) certificate(file string) {
	const hint = "renew it; `snakepit manual cluster` says how for a cluster"
	c, err := readCertificate(file)
	switch {
	case errors.Is(err, fs.ErrNotExist) && len(d.Config.Join) > 0:
		d.report(Warning, "certificates", file+" isn't there", "a node gets it when it joins with a token")
	case err != nil:
		d.report(Failed, "certificates", fmt.Sprintf("%s: %v", file, err), "`snakepit cluster init-tls` makes those of a cluster")
	case d.Now.After(c.NotAfter) || d.Now.Before(c.NotBefore):
		d.report(Failed, "certificates", fmt.Sprintf("%s is valid only from %s to %s", file, c.NotBefore.Format(time.DateTime), c.NotAfter.Format(time.DateTime)), hint)
	case c.NotAfter.Sub(d.Now) < renewBefore:
		d.report(Warning, "certificates", file+" expires on "+c.NotAfter.Format(time.DateOnly), hint)
	default:
		d.okf("certificates", "%s is valid until %s", file, c.NotAfter.Format(time.DateOnly))
	}
}

func readCertificate(file string) (*x509.Certificate, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if decoded, err := userfile.Text(text); err == nil { // PEM allows any bytes around its blocks.
		text = decoded
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			return x509.ParseCertificate(block.Bytes)
		}
	}
	return nil, errors.New("the file has no certificate in PEM format")
}

func (d Doctor) peers(ctx context.Context) {
	for _, address := range d.Config.Join {
		if address == d.Config.ClusterListen {
			continue
		}
		c, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", config.WithPort(address))
		if err != nil && d.Config.BootstrapExpect > 0 {
			d.report(Warning, "peers", err.Error(), "nothing before the nodes' first start; else check the address and the firewall")
			continue
		}
		if err != nil {
			d.failed("peers", err, "start that node, or check its address and the firewall")
			continue
		}
		_ = c.Close() // nothing was sent
		d.okf("peers", "%s takes connections", address)
	}
}

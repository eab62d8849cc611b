package tokens

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"math/big"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// certificatesTable has an access.Certificate in JSON for each serial number that a node has issued or seen.
	certificatesTable = "certificates"
	// maxSerialBits is the length of the longest serial number (RFC 5280, 4.1.2.2).
	maxSerialBits = 160
)

// ListedCertificate is a certificate that a node has issued or seen.
type ListedCertificate struct {
	access.Certificate

	IsRevoked bool `json:"revoked,omitempty" doc:"the cluster refuses it"`
}

// The revocations of certificates have ids with a colon, which no token's id has.
func idOfSerial(serial string) id { return id("serial:" + serial) }
func holderOf(name string) string { return "certificate:" + url.QueryEscape(name) }

// IsRevoked reports whether a certificate of the cluster's port is revoked. It doesn't block.
func (s *Set) IsRevoked(c *access.Certificate) bool {
	known := s.state.Load()
	upTo, found := known.Ended[holderOf(c.Name)]
	return known.isRevoked(idOfSerial(c.Serial)) || (found && moment(c.Issued.UnixNano()) <= upTo)
}

// NoteCertificate has the cluster list a certificate. It doesn't block.
func (s *Set) NoteCertificate(c access.Certificate) {
	if _, isListed := s.tables.Get(certificatesTable, c.Serial); !isListed && !isObsolete(c.Expires) {
		s.unlisted.Store(c.Serial, c)
		s.wake()
	}
}

// Certificates lists the certificates that the nodes have issued or seen, by name and age.
func (s *Set) Certificates() (all []ListedCertificate) {
	for _, c := range s.cfg.Issued() {
		s.NoteCertificate(c)
	}
	known := s.unlistedCertificates() // A certificate leaves these only when the table has it.
	maps.Copy(known, s.tables.certificates())
	for _, c := range known {
		all = append(all, ListedCertificate{c, s.IsRevoked(&c)})
	}
	slices.SortFunc(all, func(a, b ListedCertificate) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), a.Issued.Compare(b.Issued), cmp.Compare(a.Serial, b.Serial))
	})
	return all
}

// RevokeCertificates ends the certificate with a serial number, or else all that were issued for a name until now. It returns
// those of them that the cluster knows. This node refuses them even if the registry can't be written now.
func (s *Set) RevokeCertificates(ctx context.Context, name, serial string) ([]ListedCertificate, error) {
	serial, err := checkChoice(name, serial)
	if err != nil {
		return nil, err
	}
	all := revocations{idOfSerial(serial): {}}
	if name != "" {
		all = revocations{idOfName(holderOf(name), s.state.Load().now(holderOf(name))): {}}
	}
	var ended []ListedCertificate
	for _, c := range s.Certificates() {
		if c.Serial == serial || (c.Name == name && name != "") {
			all[idOfSerial(c.Serial)] = c.Expires // Its issuer's clock may be ahead.
			ended = append(ended, ListedCertificate{c.Certificate, true})
		}
	}
	s.update(func(next *state) { next.revoke(all) })
	if err := s.tables.revoke(ctx, all); err != nil {
		return nil, s.onlyRevokedHere("the certificate", err)
	}
	if len(ended) == 0 {
		e := errdefs.New(errdefs.InvalidArguments, "the nodes have neither issued nor seen the certificate %q; they refuse it all the same if it comes", name+serial)
		e.Hint = "check the spelling against `snakepit cluster certificates`"
		return nil, e
	}
	sleep.For(ctx, time.Second) // Another authority dates its certificates in seconds, and the next one of this name must be later.
	return ended, nil
}

// checkChoice returns the serial number as certificates are listed. It takes the forms that openssl prints.
func checkChoice(name, serial string) (string, error) {
	if (name == "") == (serial == "") {
		return "", errdefs.New(errdefs.InvalidArguments, "name the certificate either by its name or by its serial number")
	}
	if len(idOfName(holderOf(name), moment(time.Now().UnixNano()))) > replicated.MaxRecordName {
		return "", errdefs.New(errdefs.InvalidArguments, "the name %q is too long; revoke the certificate by its serial number", names.Cut(name))
	}
	if serial == "" {
		return "", nil
	}
	digits := strings.NewReplacer("serial=", "", "0x", "", ":", "", " ", "").Replace(strings.ToLower(serial))
	number, isHex := new(big.Int).SetString(digits, 16)
	if !isHex || number.BitLen() > maxSerialBits {
		return "", errdefs.New(errdefs.InvalidArguments, "%q isn't a serial number of up to 40 hexadecimal digits", names.Cut(serial))
	}
	return number.Text(16), nil
}

func (s *Set) unlistedCertificates() map[string]access.Certificate {
	all := map[string]access.Certificate{}
	for _, value := range s.unlisted.Range {
		c, _ := value.(access.Certificate)
		all[c.Serial] = c
	}
	return all
}

// publishCertificates lists the certificates that this node has met, and forgets those that have long expired.
func (s *Set) publishCertificates(ctx context.Context) error {
	for serial, c := range s.unlistedCertificates() {
		value, err := json.Marshal(c)
		if err == nil {
			err = s.tables.put(ctx, certificatesTable, replicated.Record{Key: serial, Value: value, Version: replicated.AnyVersion})
		}
		if err != nil {
			return err
		}
		s.unlisted.Delete(serial)
	}
	for serial, c := range s.tables.certificates() {
		if !isObsolete(c.Expires) {
			continue
		}
		if err := s.tables.remove(ctx, certificatesTable, serial); err != nil {
			return err
		}
	}
	return nil
}

func (t tables) certificates() map[string]access.Certificate {
	all := map[string]access.Certificate{}
	for _, r := range t.List(certificatesTable) {
		var c access.Certificate
		if json.Unmarshal(r.Value, &c) == nil {
			all[r.Key] = c
		}
	}
	return all
}

package link

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"
)

func TestCertificateOutsideItsTimeIsToldFromAWrongClock(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for want, c := range map[string]*x509.Certificate{
		"has expired":    {NotBefore: now.Add(-2 * time.Hour), NotAfter: now.Add(-time.Hour)},
		"set the clocks": {NotBefore: now.Add(time.Hour), NotAfter: now.Add(2 * time.Hour)},
	} {
		if err := checkMemberValidity(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("it says %v, want %q", err, want)
		}
	}
	if err := checkMemberValidity(&x509.Certificate{NotBefore: now.Add(-time.Hour), NotAfter: now.Add(time.Hour)}); err != nil {
		t.Error(err)
	}
}

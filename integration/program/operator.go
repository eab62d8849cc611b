package program

import (
	"crypto/tls"
	"testing"

	"github.com/snakepit-go/snakepit/cluster/link"
)

// OperatorTLS makes an operator's certificate with the authority in a folder, and returns what a client dials with.
func OperatorTLS(tb testing.TB, authorityDir string) *tls.Config {
	tb.Helper()
	authority, err := link.OpenAuthority(authorityDir)
	if err != nil {
		tb.Fatal(err)
	}
	files, err := authority.IssueClientAs(tb.TempDir(), "test", link.RoleOperator)
	if err != nil {
		tb.Fatal(err)
	}
	config, err := link.ClientTLS(files)
	if err != nil {
		tb.Fatal(err)
	}
	return config
}

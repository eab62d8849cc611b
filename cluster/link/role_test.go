package link_test

import (
	"net/url"
	"testing"

	"github.com/snakepit-go/snakepit/cluster/link"
)

func TestRoleOfAClientIsInItsCertificate(t *testing.T) {
	t.Parallel()
	a, _ := newAuthority(t)
	for role, may := range map[link.Role]bool{link.NoRole: false, link.RoleCaller: false, link.RoleOperator: true} {
		files, err := a.IssueClientAs(t.TempDir(), "cli", role)
		if err != nil {
			t.Fatal(err)
		}
		if who := loadIdentity(t, files).Who(); who != (link.Who{Kind: link.Client, Name: "cli", Role: role}) || who.MayOperate() != may {
			t.Errorf("a certificate for %s is of %+v, who may operate: %t", role, who, who.MayOperate())
		}
	}
}

func TestRoleThatIsUnknownOrThereTwiceAllowsNoMoreThanCalls(t *testing.T) {
	t.Parallel()
	o := newOutsideAuthority(t)
	role := func(name string) *url.URL { return &url.URL{Scheme: "snakepit-role", Opaque: name} }
	for _, roles := range [][]*url.URL{{role("auditor")}, {role("operator"), role("caller")}, {role("operator"), role("operator")}, {role("")}} {
		if who := loadIdentity(t, o.issueURIs(t, append(roles, link.ClientURI("cli"))...)).Who(); who.Kind != link.Client || who.MayOperate() {
			t.Errorf("%s: %+v", roles, who)
		}
	}
}

package tooltypes_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/proto/values"
)

type fields = map[string]any

const shop = `{
"args": {"kind":"struct","fields":[{"key":"orders","type":{"kind":"map","of":[{"kind":"int"},{"kind":"list","of":[{"kind":"ref"}]}]}}]},
"result": {"kind":"none"},
"structs": [{"kind":"struct","fields":[
	{"key":"coupon","synonyms":["voucher"],"type":{"kind":"float"},"default":"other"},
	{"key":"size","type":{"kind":"enum","of":[{"kind":"str"}],"members":[{"value":"s"},{"value":"xl"}]},"default":"other"},
	{"key":"gift","type":{"kind":"union","of":[{"kind":"ref"},{"kind":"str"},{"kind":"none"}]},"default":"none"}]}]}`

func TestChangeRefusesOnlyArgumentsOfWhichItWouldLoseAPart(t *testing.T) {
	const coupon, gift = `"coupon","synonyms":["voucher"]`, `{"key":"gift"`
	for _, c := range []struct {
		old, now string
		order    fields
		want     string
	}{
		{coupon, `"discount"`, fields{"coupon": 1}, "doesn't read orders.7[0].coupon"},
		{coupon, `"discount"`, fields{"gift": fields{"junk": 1, "coupon": 1}}, "doesn't read orders.7[0].gift.coupon"},
		{coupon, `"discount"`, fields{"size": "s", "junk": 1}, ""},
		{coupon, `"coupon"`, fields{"voucher": 1}, "doesn't read orders.7[0].voucher"},
		{coupon, `"coupon"`, fields{"coupon": 1, "voucher": 1}, ""},
		{coupon, `"discount","synonyms":["coupon"]`, fields{"coupon": 1}, ""},
		{`"fields":[` + "\n\t" + `{"key":` + coupon, `"rest":{"kind":"any"},"fields":[{"key":"discount"`, fields{"coupon": 1}, "doesn't read"},
		{`"float"`, `"int"`, fields{"coupon": 1.5}, "doesn't take the value of orders.7[0].coupon"},
		{`"float"`, `"int"`, fields{"coupon": 2}, ""},
		{`"float"`, `"str"`, fields{"coupon": 2}, "doesn't take"},
		{`"float"`, `"str"`, fields{"coupon": []int{2}}, ""},
		{`"float"`, `"decimal"`, fields{"coupon": 2}, ""},
		{`,{"value":"xl"}`, ``, fields{"size": "xl"}, "doesn't take the value of orders.7[0].size"},
		{`,{"value":"xl"}`, ``, fields{"size": "s"}, ""},
		{`,{"kind":"none"}]`, `]`, fields{"gift": nil}, "doesn't take"},
		{`{"kind":"ref"},{"kind":"str"}`, `{"kind":"str"}`, fields{"gift": fields{}}, "doesn't take"},
		{gift, `{"key":"cents","type":{"kind":"int"}},` + gift, fields{}, "lacks orders.7[0].cents"},
	} {
		change := tooltypes.ChangeOf(tooltypes.Source{Types: shop}, tooltypes.Source{Types: strings.Replace(shop, c.old, c.now, 1)})
		args, err := values.Encode(fields{"orders": map[int][]fields{7: {c.order}}})
		if err != nil || change == nil {
			t.Fatalf("%s for %s is no change, or %v", c.now, c.old, err)
		}
		if err := change.Check(args); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s for %s, with %v: got %v, want %q", c.now, c.old, c.order, err, c.want)
		}
	}
}

func TestTypesThatReadAllEarlierArgumentsAreNoChange(t *testing.T) {
	for old, now := range map[string]string{
		`"coupon","synonyms":["voucher"]`: `"discount","synonyms":["coupon","voucher"]`,
		`{"value":"xl"}`:                  `{"value":"xl"},{"value":"xxl"}`,
		`"result": {"kind":"none"}`:       `"result": {"kind":"int"}`,
	} {
		if tooltypes.ChangeOf(tooltypes.Source{Types: shop}, tooltypes.Source{Types: strings.Replace(shop, old, now, 1)}) != nil {
			t.Errorf("%s for %s has the waiting jobs read", now, old)
		}
	}
}

func TestDigestChangesWithTheKeysThatAToolReadsAndNotWithItsDescriptions(t *testing.T) {
	for now, isSame := range map[string]bool{
		`"coupon","synonyms":["voucher"],"doc":"in percent"`: true,
		`"coupon"`:                          false,
		`"discount","synonyms":["voucher"]`: false,
	} {
		changed := tooltypes.Source{Types: strings.Replace(shop, `"coupon","synonyms":["voucher"]`, now, 1)}
		if got := tooltypes.Digest(changed) == tooltypes.Digest(tooltypes.Source{Types: shop}); got != isSame {
			t.Errorf("with %s, the digest is the same: %v", now, got)
		}
	}
}

//go:build integration && linux

package integration_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// poolMoves is a page as the manual has them, with ”' for its fences. Only the pool stable has the class Coupon.
const poolMoves = `
'''python
# tools.py
from snakepit import Adapter, Context, tool


class Shop(Adapter):
    notes = {}

    @tool
    def visit(self, ctx: Context, keeps: bool = False) -> str:
        memory = ctx.session.memory
        memory["n"] = memory.get("n", 0) + 1
        if keeps:
            memory["coupon"] = globals()["Coupon"]()
        self.notes[ctx.session.id] = self.notes.get(ctx.session.id, "") + "x"
        return f"{memory['n']} {self.notes[ctx.session.id]}"

    def on_session_save(self, session):
        return self.notes[session.id].encode()

    def on_session_restore(self, session, saved):
        self.notes[session.id] = saved.decode()
'''

'''console
$ mkdir -p shop/new && mv tools.py shop/new && (cat shop/new/tools.py; echo 'class Coupon: pass') > shop/tools.py
$ printf 'pool_size: 1\npools:\n  stable: {adapter: tools.py}\n' > shop/snakepit.yaml
$ export SNAKEPIT_DATA_DIR=$PWD/data
$ snakepit serve --set await_deploy=true --set http_listen=9568 > host.log 2>&1 &
$ snakepit status --wait 1m > /dev/null
$ snakepit deploy shop > /dev/null 2>&1
$ snakepit call visit --session ann keeps=true; snakepit call visit --session bob
1 x
1 x
$ echo '  canary: {adapter: new/tools.py}' >> shop/snakepit.yaml
$ snakepit deploy shop > /dev/null 2>&1
$ snakepit sessions move ann --pool canary 2>&1 | grep -c "pool canary can't load its memory"
1
$ snakepit call visit --session ann --pool stable
2 xx
$ snakepit submit visit --session f --pool stable --id once > /dev/null; snakepit result once
1 x
$ snakepit sessions move f --pool canary > /dev/null
$ snakepit submit visit --session f --pool stable --id once > /dev/null; snakepit result once
1 x
$ snakepit sessions close f > /dev/null
$ AUTH="Authorization: Bearer $(snakepit token create ops --role operate 2> /dev/null)"
$ curl -s -H "$AUTH" --json '{"pool": "canary"}' localhost:9568/v1/sessions/bob/pool | grep -c stable
1
$ snakepit call visit --session bob --pool canary
2 xx
$ for s in c d e; do snakepit call visit --session $s --pool canary; done
1 x
1 x
1 x
$ snakepit sessions move --from-pool canary --pool stable | wc -l
4
$ snakepit sessions move bob --pool canary
moved session=bob from=stable to=canary
$ snakepit call visit --session bob --pool stable
3 xxx
$ snakepit deploy --rollback > back.log 2>&1; grep -o -m1 'sessions move --from-pool canary --pool OTHER' back.log
sessions move --from-pool canary --pool OTHER
$ snakepit sessions move --from-pool canary --pool stable
moved session=bob from=canary to=stable
$ snakepit call visit --session bob
4 xxxx
$ kill $(jobs -p); wait
'''
`

func TestSessionMovesOnlyToAPoolThatLoadsItsMemoryAndReturnsAfterARollback(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.useOurEnvironment(t)
	p.wantTranscript(t, withFreeAddress(t, strings.ReplaceAll(poolMoves, "'''", "```")))
}

package cli

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestStatusWaitsForAHostThatStarts(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		host *fakeHost
		args string
		code int
		want string
	}{
		"ready":          {&fakeHost{status: backend.Status{State: "ready"}}, "--host /fake.sock", 0, ""},
		"draining":       {&fakeHost{status: backend.Status{State: "draining"}}, "--host /fake.sock", 0, ""},
		"never ready":    {&fakeHost{status: backend.Status{State: "starting"}}, "--host /fake.sock", 1, "no host is ready after 1m0s: no host answers at /fake.sock: the host is starting"},
		"a worker lacks": {&fakeHost{status: backend.Status{State: "ready", Pools: []backend.PoolStatus{{Ready: 1, Size: 2}}}}, "--host /fake.sock", 1, "(1 of 2 workers ready)"},
		"never started":  {&fakeHost{}, "", 1, "no host is ready after 1m0s: no host is running here"},
		"another reason": {&fakeHost{statusErr: errdefs.New(errdefs.PermissionDenied, "not yours")}, "--host /fake.sock", 1, "snakepit: permission_denied: not yours"},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := runWith(t.Context(), t, tt.host, nil, strings.Fields("status --wait 1m "+tt.args)...)
			if o.code != tt.code || !strings.Contains(o.stderr, tt.want) {
				t.Errorf("%s: exit code %d, %q; want %d, %q", name, o.code, o.stderr, tt.code, tt.want)
			}
		})
	}
}

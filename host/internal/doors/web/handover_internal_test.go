package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy/policytest"
	"github.com/snakepit-go/snakepit/internal/access"
)

func TestReleasedOperationsPassAnUpgradeAsBefore(t *testing.T) {
	t.Parallel()
	policytest.CheckFlag(t, "subscription", func(method string) bool {
		return isSubscription(httptest.NewRequestWithContext(t.Context(), http.MethodPost, method, http.NoBody))
	})
	for _, row := range policytest.Rows() {
		for _, pattern := range []string{"POST " + row["method"], row["route"]} {
			if pattern == policytest.None {
				continue
			}
			verb, path, _ := strings.Cut(pattern, " ")
			request := httptest.NewRequestWithContext(t.Context(), verb, path, http.NoBody)
			if got := isCall(Route{Pattern: pattern, Role: access.Role(row["role"])}, request); got != (row["carried"] == "yes") {
				t.Errorf("%s: carried is %t, and was released as %q", pattern, got, row["carried"])
			}
		}
	}
}

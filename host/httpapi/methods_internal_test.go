package httpapi

import (
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/policy/policytest"
)

func TestReleasedOperationsKeepTheirRoutes(t *testing.T) {
	t.Parallel()
	for _, row := range policytest.Rows() {
		if got := methodsByRoute()[row["route"]]; row["route"] != policytest.None && got != row["method"] {
			t.Errorf("%s leads to %q, and was released for %s", row["route"], got, row["method"])
		}
	}
}

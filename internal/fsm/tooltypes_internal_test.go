package fsm

import (
	"strconv"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
)

func TestTypesArePublishedUnlessTheyNeedManySets(t *testing.T) {
	t.Parallel()
	for size, kept := range map[int]bool{100: true, 40 << 10: false, 200 << 10: false} {
		var tools []driver.OfferedTool
		for i := range 20 {
			tools = append(tools, driver.OfferedTool{Pool: "ml", Tool: driver.Tool{Name: strconv.Itoa(i), Types: strings.Repeat("x", size)}})
		}
		sets, err := ToolSets(tools)
		if err != nil || len(sets) != 1 || (readToolSet(sets[0]).tools[0].Types != "") != kept {
			t.Errorf("types of %d bytes: %d sets, %v; want them kept: %v", size, len(sets), err, kept)
		}
	}
}

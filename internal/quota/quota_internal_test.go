package quota

import (
	"strconv"
	"testing"
)

func TestManyCallersNeitherGrowTheTableNorFreeABusyCaller(t *testing.T) {
	t.Parallel()
	table := New(0, 1)
	for i := range 3 * shards * shardSize {
		if err := table.Enter(strconv.Itoa(i)); err != nil {
			t.Fatal(err)
		}
		if i > 0 {
			table.Leave(strconv.Itoa(i))
		}
	}
	if size := len(table.shardOf("0").callers); size > shardSize {
		t.Errorf("a shard has %d callers", size)
	}
	if table.Enter("0") == nil {
		t.Error("the busy caller was forgotten")
	}
}

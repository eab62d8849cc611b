package embed

import (
	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/abilities"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// The engine finds these abilities of its registry at run time.
var (
	_ abilities.MemoryRegistry = (*checkpoint.Local)(nil)
	_ interface {
		abilities.MemoryRegistry
		abilities.ClaimingRegistry
		abilities.EpochRegistry
		abilities.PagingRegistry
		abilities.DiskRegistry
		abilities.RecordRegistry
		abilities.StoreRegistry
		driver.CurrentRegistry
		driver.ExpiryRegistry
		driver.LeftRegistry
		driver.NodeLister
		driver.OwnerLister
	} = (*cluster.Node)(nil)
)

package plugin

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Bounds of what a worker may say about itself.
const (
	maxTools       = 10_000
	maxDescription = 4 << 10
	maxSchema      = 256 << 10
	maxSlots       = 1024
	maxWord        = 256
	maxToolTimeout = 100 * 365 * 24 * 3600 * 1_000_000 // µs, a hundred years
)

// descriptionOf checks what a worker says about itself, and cuts what's too long.
func descriptionOf(r *snakepitv1.DescribeResponse) (driver.Description, error) {
	if len(r.GetTools()) > maxTools {
		return driver.Description{}, fmt.Errorf("the adapter has %d tools, and the limit is %d", len(r.GetTools()), maxTools)
	}
	d := driver.Description{
		Adapter: clean(r.GetAdapter(), maxWord),
		SDK:     clean(r.GetSdkVersion(), maxWord),
		Runtime: clean(r.GetRuntime()+" "+r.GetRuntimeVersion(), maxWord),
		Slots:   int(min(max(r.GetSlots(), 1), maxSlots)),
	}
	batchSlots := int(min(r.GetBatchSlots(), maxSlots))
	d.BatchSlots = min(batchSlots, d.Slots-1)
	d.AwaitsOnOneSlot = r.GetHasAsyncTools() && r.GetSlots() == r.GetBatchSlots()+1
	d.BufferScope = clean(r.GetBufferScope(), maxWord)
	d.SandboxTargets = r.GetSandboxTargets()
	capabilities := r.GetCapabilities()
	for _, c := range capabilities[:min(len(capabilities), maxFields)] {
		d.Capabilities = append(d.Capabilities, clean(c, maxWord))
	}
	batchTools := r.GetBatchTools()
	for _, name := range batchTools[:min(len(batchTools), maxTools)] {
		d.BatchTools = append(d.BatchTools, clean(name, maxWord))
	}
	for _, t := range r.GetTools() {
		tool, err := toolOf(t)
		if err != nil {
			return d, err
		}
		d.Tools = append(d.Tools, tool)
	}
	return d, sortTools(d.Tools)
}

func toolOf(t *snakepitv1.Tool) (driver.Tool, error) {
	if !names.Valid(t.GetName()) {
		return driver.Tool{}, fmt.Errorf("tool name %q isn't 1 to 64 bytes of [A-Za-z0-9][A-Za-z0-9_.-]*", clean(t.GetName(), maxWord))
	}
	for _, schema := range []string{t.GetInputSchema(), t.GetOutputSchema(), t.GetTypes()} {
		if schema != "" && (len(schema) > maxSchema || !json.Valid([]byte(schema))) {
			return driver.Tool{}, fmt.Errorf("tool %s: its schema isn't JSON of at most %d bytes", t.GetName(), maxSchema)
		}
	}
	description := t.GetDescription()
	description = description[:min(len(description), maxDescription)]
	return driver.Tool{
		Name:         t.GetName(),
		Description:  strings.ToValidUTF8(description, ""),
		InputSchema:  t.GetInputSchema(),
		OutputSchema: t.GetOutputSchema(),
		Types:        t.GetTypes(),
		Stream:       t.GetStream(),
		InputStream:  clean(t.GetInputStream(), maxWord),
		Idempotent:   t.GetIdempotent(),
		Cancel:       clean(t.GetCancel(), maxKey),
		Timeout:      time.Duration(min(t.GetTimeoutUs(), maxToolTimeout)) * time.Microsecond, //nolint:gosec // bounded
	}, nil
}

func sortTools(tools []driver.Tool) error {
	slices.SortFunc(tools, func(a, b driver.Tool) int { return strings.Compare(a.Name, b.Name) })
	for i := 1; i < len(tools); i++ {
		if tools[i].Name == tools[i-1].Name {
			return fmt.Errorf("two tools are called %s", tools[i].Name)
		}
	}
	return nil
}

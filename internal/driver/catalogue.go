package driver

import "context"

// A ToolRegistry is a [Registry] of several nodes that also keeps the list of tools that
// each node offers.
type ToolRegistry interface {
	// PublishTools replaces the list of tools that this node offers. Equal lists are stored
	// once. It blocks until the list is recorded. Errors: payload_too_large; those of a
	// write.
	PublishTools(ctx context.Context, tools []OfferedTool) error
	// NodeTools lists the tools of the other nodes that are up, sorted by name, pool and
	// node. It's read from memory, and must not be changed.
	NodeTools() []NodeTool
}

// NodeTool is a tool that another node offers.
type NodeTool struct {
	OfferedTool

	Node string
}

// OfferedTool is a tool with the pool that has it.
type OfferedTool struct {
	Tool
	Pool     string // empty: it's a host tool
	Exposed  bool   // workers may call it; for host tools alone
	Override bool   // it comes before a pool's tool of the same name; for host tools alone
}

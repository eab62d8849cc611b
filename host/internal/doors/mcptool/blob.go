package mcptool

import (
	"encoding/json"

	"github.com/modelcontextprotocol/go-sdk/mcp"
)

// textFile is a resource that has its content twice: as text for models, and as a blob for clients that save
// a tool's file. MCP's schema allows both together, and its SDK would write only one.
type textFile struct{ *mcp.EmbeddedResource }

// withBlob gives the block of a text file its blob too, and returns any other block as it is.
func withBlob(block mcp.Content) mcp.Content {
	if embedded, ok := block.(*mcp.EmbeddedResource); ok && embedded.Resource.Blob == nil {
		return textFile{embedded}
	}
	return block
}

// MarshalJSON implements json.Marshaler.
func (f textFile) MarshalJSON() ([]byte, error) {
	r := f.Resource
	resource := map[string]any{"uri": r.URI, "mimeType": r.MIMEType, "text": r.Text, "blob": []byte(r.Text)}
	return json.Marshal(map[string]any{"type": "resource", "resource": resource})
}

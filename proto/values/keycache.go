package values

// A keyCache has the short texts that a parser has read as keys. Rows repeat their keys, which then need no memory.
type keyCache [256]any

const (
	// minCachedData is the size from which data is worth a keyCache.
	minCachedData = 1 << 10
	maxCachedKey  = 32
)

// key is [parser.any] for a value that is likely to come again.
func (p parser) key() (any, error) {
	if p.peek() != kindString || len(p.data) < minCachedData {
		return p.any()
	}
	text, err := p.text()
	if err != nil || len(text) > maxCachedKey {
		return string(text), err
	}
	if p.keys == nil {
		p.keys = new(keyCache)
	}
	var slot byte
	for _, c := range text {
		slot = 31*slot + c
	}
	if known, ok := p.keys[slot].(string); !ok || known != string(text) {
		p.keys[slot] = string(text)
	}
	return p.keys[slot], nil
}

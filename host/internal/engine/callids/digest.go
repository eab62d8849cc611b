package callids

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxDepth bounds the recursion. Deeper arguments are compared byte by byte.
	maxDepth = 512
	// onWorker is the bit of a claim's digest which says that the call runs on a worker, if it runs.
	onWorker = 1
)

// digest is a hash of what makes two requests with one id the same call. The order of a map's keys
// doesn't count. The digest is stored, so it must not change. It's never zero, and lacks the bit onWorker.
func digest(r driver.Request) uint64 {
	payload := r.Joined().Payload
	sum := xxhash.New()
	rest := bytes.NewReader(payload)
	walk := valueHasher{payload: payload, rest: rest, decoder: msgpack.NewDecoder(rest)}
	if err := walk.value(sum, 0); err != nil || rest.Len() > 0 {
		_, _ = sum.Write(payload) // a hash's writes never fail
	}
	for _, name := range []string{r.CallID, r.Tool, r.Pool, string(r.Session)} {
		writeNumber(sum, xxhash.Sum64String(name))
	}
	return max(sum.Sum64()&^onWorker, onWorker+1)
}

// Digest tells stored jobs apart as digest does calls.
func Digest(r driver.Request) uint64 { return digest(r) }

// valueHasher reads msgpack.
type valueHasher struct {
	payload []byte
	rest    *bytes.Reader
	decoder *msgpack.Decoder
}

func (v valueHasher) value(sum *xxhash.Digest, depth int) error {
	code, err := v.decoder.PeekCode()
	switch {
	case err != nil:
		return err
	case depth > maxDepth:
		return errdefs.New(errdefs.InvalidArguments, "the arguments are nested too deeply")
	case msgpcode.IsFixedMap(code) || code == msgpcode.Map16 || code == msgpcode.Map32:
		return v.pairs(sum, depth)
	case msgpcode.IsFixedArray(code) || code == msgpcode.Array16 || code == msgpcode.Array32:
		return v.items(sum, depth)
	}
	from := v.offset()
	err = v.decoder.Skip()
	_, _ = sum.Write(v.payload[from:v.offset()])
	return err
}

// pairs adds the hashes of a map's pairs up, which gives the same in any order. It fails for a key that
// comes twice, since the order then decides.
func (v valueHasher) pairs(sum *xxhash.Digest, depth int) error {
	n, err := v.decoder.DecodeMapLen()
	var total uint64
	pair, keys := xxhash.New(), map[uint64]bool{}
	for i := 0; i < n && err == nil; i++ {
		pair.Reset()
		if err := v.value(pair, depth+1); err != nil {
			return err
		}
		key := pair.Sum64()
		if keys[key] {
			return errdefs.New(errdefs.InvalidArguments, "a map has a key twice")
		}
		keys[key] = true
		err = v.value(pair, depth+1)
		total += pair.Sum64()
	}
	_, _ = sum.Write([]byte{msgpcode.Map32})
	writeNumber(sum, total)
	return err
}

func (v valueHasher) items(sum *xxhash.Digest, depth int) error {
	n, err := v.decoder.DecodeArrayLen()
	if err != nil {
		return err
	}
	_, _ = sum.Write([]byte{msgpcode.Array32})
	writeNumber(sum, uint64(max(n, 0)))
	return v.values(sum, n, depth+1)
}

func (v valueHasher) values(sum *xxhash.Digest, n, depth int) (err error) {
	for i := 0; i < n && err == nil; i++ {
		err = v.value(sum, depth)
	}
	return err
}

func (v valueHasher) offset() int { return len(v.payload) - v.rest.Len() }

func writeNumber(sum *xxhash.Digest, n uint64) {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], n)
	_, _ = sum.Write(b[:])
}

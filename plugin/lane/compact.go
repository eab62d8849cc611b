package lane

import (
	"bytes"
	"encoding/binary"
	"slices"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Compact frames are a second encoding of the local carrier, for plain calls, results and
// chunks. Python reads a whole batch of them in the time that it needs for one protobuf frame.
const (
	featureCompact = "compact"
	// featureDeclared says that a worker reads the fields declared, digest and run of a compact call.
	featureDeclared = "declared"
	// featureIdentity says that it reads the field identity too.
	featureIdentity = "identity"
	// featureState says that it reads the field state too.
	featureState = "state"
	// featureForm says that it reads the field form too.
	featureForm = "form"
	// featureChunks says that the host reads compact chunks.
	featureChunks = "chunks"
	chunkMark     = 1 << 62 // is added to the number of a call that gives a chunk
	compactMark   = 1 << 31 // is added to the length
	loanMark      = 1 << 63 // is added to the number of a call whose result is a loan
	// compactBytes bounds a frame with several calls, so that it stays within frameSlack.
	compactBytes = 32 << 10
)

// The codes of msgpack that compact frames use.
const (
	msgFixArray = 0x90
	msgNil      = 0xc0
	msgFalse    = 0xc2
	msgTrue     = 0xc3
	msgBin32    = 0xc6
	msgUint64   = 0xcf
	msgStr32    = 0xdb
	msgArray16  = 0xdc
	msgArray32  = 0xdd
	msgMap32    = 0xdf
)

// A compacter is a carrier that has compact frames.
type compacter interface {
	// useCompact is called once, between the hellos and the next frame.
	useCompact()
}

func (c *local) useCompact() {
	c.compact = true
	c.result = newSlot()
}

func isCompact(f *snakepitv1.Frame) bool {
	c := f.GetCall()
	return c.GetTool() != "" && !f.GetMore() && !c.GetStream() && !c.GetInput() && c.GetParent() == 0 && !c.GetResume()
}

// appendCalls adds one compact frame that holds as many of the first frames as fit, and returns the
// remaining frames. The first frame must be compact.
func appendCalls(out []byte, frames []*snakepitv1.Frame) ([]byte, []*snakepitv1.Frame) {
	start := len(out)
	first := frames[0].GetCallId()
	out = appendCallsHead(out, 0, 0, 0, 0)
	count, cost := 0, int64(0)
	for next := first; count < len(frames); next += 2 {
		if frames[count].GetCallId() != next || !isCompact(frames[count]) {
			break
		}
		c := frames[count].GetCall()
		if count > 0 && len(out)-start+len(c.GetPayload())+len(c.GetIdentity()) > compactBytes {
			break
		}
		out = appendCall(out, c)
		count++
		cost += kindCall.cost(c.GetPayload())
	}
	appendCallsHead(out[:start], len(out)-start-lengthBytes, first, cost, count) // overwrites the empty head
	return out, frames[count:]
}

func appendCallsHead(out []byte, length int, first uint64, cost int64, count int) []byte {
	out = binary.BigEndian.AppendUint32(out, compactMark|uint32(length)) //nolint:gosec // a frame is far below 2 GiB
	out = append(out, msgFixArray+3)
	out = appendUint(out, first)
	out = appendUint(out, uint64(cost)) //nolint:gosec // positive
	return appendLength(out, msgArray32, count)
}

func appendCall(out []byte, c *snakepitv1.Call) []byte {
	const usual, all = 6, 11 // how many fields the array has, up to loan
	start := len(out)
	out = append(out, msgFixArray+usual)
	out = appendText(out, c.GetTool())
	out = appendLength(out, msgBin32, len(c.GetPayload()))
	out = append(out, c.GetPayload()...)
	out = appendUint(out, c.GetTimeoutUs())
	out = appendText(out, c.GetId())
	out = append(out, boolCode(c.GetTables()), boolCode(c.GetRevocable()))
	hasAll := c.GetIdentity() != "" || len(c.GetState()) > 0 || c.GetForm() != 0
	hasLast := c.GetKeep() != 0 || c.GetDeclared() || hasAll
	if c.GetSession() == "" && c.GetEpoch() == 0 && !c.GetAway() && len(c.GetMetadata()) == 0 && c.GetLoan() == nil && !hasLast {
		return out
	}
	out[start] = msgFixArray + all
	out = appendText(out, c.GetSession())
	out = appendUint(out, c.GetEpoch())
	out = append(out, boolCode(c.GetAway()))
	out = appendLength(out, msgMap32, len(c.GetMetadata()))
	for key, value := range c.GetMetadata() {
		out = appendText(out, key)
		out = appendText(out, value)
	}
	if loan := c.GetLoan(); loan != nil {
		out = append(out, msgFixArray+2)
		out = appendUint(out, loan.GetOffset())
		out = appendUint(out, loan.GetLength())
	} else {
		out = append(out, msgNil)
	}
	if hasAll {
		return appendAllFields(out, start, c)
	}
	if hasLast {
		return appendLastFields(out, start, c)
	}
	return out
}

// appendAllFields adds the fields from keep to identity, and state and form up to the last that is set. The array at start gets
// a longer head, since the short one can't count that far.
func appendAllFields(out []byte, start int, c *snakepitv1.Call) []byte {
	const fields = 16
	out = slices.Replace(out, start, start+1, msgArray16, 0, fields)
	count := start + 2
	out = append(out, byte(c.GetKeep()), boolCode(c.GetDeclared())) //nolint:gosec // 0 to 2
	out = appendUint(out, c.GetDigest())
	out = appendUint(out, c.GetRun())
	out = appendText(out, c.GetIdentity())
	if len(c.GetState()) > 0 || c.GetForm() != 0 {
		out[count]++
		out = appendLength(out, msgBin32, len(c.GetState()))
		out = append(out, c.GetState()...)
	}
	if c.GetForm() != 0 {
		out[count]++
		out = append(out, byte(c.GetForm())) //nolint:gosec // 0 to 2
	}
	return out
}

// appendLastFields adds keep, and the later fields that are set, to the array at start.
func appendLastFields(out []byte, start int, c *snakepitv1.Call) []byte {
	out[start]++
	out = append(out, byte(c.GetKeep())) //nolint:gosec // 0 to 2
	if c.GetDeclared() || c.GetDigest() != 0 {
		out[start]++
		out = append(out, boolCode(c.GetDeclared()))
	}
	if c.GetDigest() != 0 {
		out[start] += 2
		out = appendUint(out, c.GetDigest())
		out = appendUint(out, c.GetRun())
	}
	return out
}

func appendUint(out []byte, n uint64) []byte {
	return binary.BigEndian.AppendUint64(append(out, msgUint64), n)
}

func appendLength(out []byte, code byte, n int) []byte {
	return binary.BigEndian.AppendUint32(append(out, code), uint32(n)) //nolint:gosec // within a frame
}

func appendText(out []byte, text string) []byte {
	return append(appendLength(out, msgStr32, len(text)), text...)
}

func boolCode(b bool) byte {
	if b {
		return msgTrue
	}
	return msgFalse
}

// decodeCompact reads a worker's compact frame, which has a call's number and its result or a chunk. The
// returned frame is valid only until the next frame is read. That is enough, since only a lane reads a
// carrier with compact frames.
func (c *local) decodeCompact(raw []byte) (*snakepitv1.Frame, error) {
	const numberBytes = 8
	if len(raw) <= numberBytes {
		return nil, broken("received a compact frame without a result")
	}
	s := c.result
	id := binary.BigEndian.Uint64(raw)
	rest := raw[numberBytes:]
	s.frame.CallId = id % chunkMark
	s.frame.Kind = &s.end
	s.last.Payload, s.last.Loan, s.chunk.Payload = nil, nil, nil
	switch mark := id - s.frame.GetCallId(); {
	case mark == 0:
		s.last.Payload = bytes.Clone(rest)
	case mark == chunkMark:
		s.frame.Kind = &s.data
		s.chunk.Payload = bytes.Clone(rest)
	case mark == loanMark && len(rest) == 2*numberBytes:
		s.last.Loan = &snakepitv1.Loan{Offset: binary.BigEndian.Uint64(rest), Length: binary.BigEndian.Uint64(rest[numberBytes:])}
	default:
		return nil, broken("received a malformed compact frame, with flags %#x and %d bytes", mark, len(rest))
	}
	return &s.frame, nil
}

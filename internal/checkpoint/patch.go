package checkpoint

import (
	"encoding/binary"
	"math"
	"sort"

	"github.com/cespare/xxhash/v2"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// MaxPatch is the size in bytes of the largest Patch that a worker sends, and that a Record holds.
const MaxPatch = 32 << 10

// Patch makes a checkpoint from an earlier one. It has the new layout, and steps that give the new checkpoint's bytes:
// ranges of the earlier checkpoint's bytes, in their order, and new bytes between them. The empty Patch changes nothing.
// proto/MEMORY.md has the encoding.
type Patch string

// Step gives Size bytes of a checkpoint: Data, or if that is empty, the earlier checkpoint's bytes from Offset on.
type Step struct {
	Offset, Size int64
	Data         string
}

// IsCopy reports whether the step's bytes are the earlier checkpoint's.
func (s Step) IsCopy() bool { return s.Data == "" }

// Cut returns the step's bytes from one position up to another.
func (s Step) Cut(from, to int64) Step {
	if s.IsCopy() {
		return Step{Offset: s.Offset + from, Size: to - from}
	}
	return Step{Size: to - from, Data: s.Data[from:to]}
}

const (
	tagCopy, tagData = 'C', 'D'
	copySize         = 1 + 8 + 8
	// maxOffset is above the size of any checkpoint, and keeps sums from overflowing.
	maxOffset = math.MaxInt64 / 4
)

// NewPatch encodes a patch. It joins the steps that continue each other, and leaves out empty ones.
func NewPatch(layout string, steps []Step) Patch {
	b := append(binary.BigEndian.AppendUint32(nil, uint32(len(layout))), layout...) //nolint:gosec // a layout has at most 4 MiB
	for len(steps) > 0 {
		run := runOf(steps)
		b = appendRun(b, steps[:run])
		steps = steps[run:]
	}
	return Patch(b)
}

// runOf counts the first steps that one step can stand for.
func runOf(steps []Step) int {
	for i := 1; i < len(steps); i++ {
		last, next := steps[i-1], steps[i]
		if last.IsCopy() != next.IsCopy() || (last.IsCopy() && last.Offset+last.Size != next.Offset) {
			return i
		}
	}
	return len(steps)
}

func appendRun(b []byte, run []Step) []byte {
	size := uint64(sizeOf(run)) //nolint:gosec // sizes aren't negative
	switch {
	case size == 0:
		return b
	case run[0].IsCopy():
		b = binary.BigEndian.AppendUint64(append(b, tagCopy), uint64(run[0].Offset)) //nolint:gosec // nor are offsets
		return binary.BigEndian.AppendUint64(b, size)
	}
	b = binary.BigEndian.AppendUint32(append(b, tagData), uint32(size)) //nolint:gosec // new bytes are a few times MaxPatch at most
	for _, s := range run {
		b = append(b, s.Data...)
	}
	return b
}

func sizeOf(steps []Step) (size int64) {
	for _, s := range steps {
		size += s.Size
	}
	return size
}

// Parse decodes a patch that isn't empty. It fails with invalid_arguments.
func (p Patch) Parse() (layout string, steps []Step, err error) {
	layout, rest, isWhole := cutBlock(string(p))
	var end int64 // of the last copy
	for isWhole && rest != "" {
		var s Step
		s, rest, isWhole = cutStep(rest)
		if s.IsCopy() {
			isWhole = isWhole && s.Offset >= end
			end = s.Offset + s.Size
		}
		steps = append(steps, s)
	}
	if !isWhole {
		return "", nil, errdefs.New(errdefs.InvalidArguments, "the patch of a checkpoint is cut short, or its steps are empty or out of order")
	}
	return layout, steps, nil
}

func cutStep(b string) (_ Step, rest string, ok bool) {
	switch {
	case b[0] == tagData:
		data, rest, ok := cutBlock(b[1:])
		return Step{Size: int64(len(data)), Data: data}, rest, ok && data != ""
	case b[0] == tagCopy && len(b) >= copySize:
		offset, size := binary.BigEndian.Uint64([]byte(b[1:9])), binary.BigEndian.Uint64([]byte(b[9:copySize]))
		return Step{Offset: int64(offset), Size: int64(size)}, b[copySize:], size > 0 && max(offset, size) <= maxOffset //nolint:gosec // bounded if ok
	}
	return Step{}, "", false
}

func cutBlock(b string) (block, rest string, ok bool) {
	if len(b) < 4 {
		return "", "", false
	}
	size := int64(binary.BigEndian.Uint32([]byte(b[:4])))
	if size > int64(len(b)-4) {
		return "", "", false
	}
	return b[4 : 4+size], b[4+size:], true
}

// Size returns the bytes of the checkpoint that a valid patch gives, with its layout.
func (p Patch) Size() int64 {
	layout, steps, _ := p.Parse()
	return int64(len(layout)) + sizeOf(steps)
}

// Digest tells a patch from others. It's no defence against a worker that looks for a collision, which would only harm
// its own session.
func (p Patch) Digest() uint64 { return xxhash.Sum64String(string(p)) }

// Then returns one patch that does what p and then next do. It fails with invalid_arguments.
func (p Patch) Then(next Patch) (Patch, error) {
	if next == "" {
		return p, nil
	}
	layout, later, err := next.Parse()
	if err != nil || p == "" {
		return next, err
	}
	_, earlier, err := p.Parse()
	if err != nil {
		return "", err
	}
	ends := endsOf(earlier)
	var steps []Step
	for _, s := range later {
		if !s.IsCopy() {
			steps = append(steps, s)
			continue
		}
		if len(ends) == 0 || s.Offset+s.Size > ends[len(ends)-1] {
			return "", errdefs.New(errdefs.InvalidArguments, "the patch of a checkpoint names bytes that the last checkpoint doesn't have")
		}
		steps = appendRange(steps, earlier, ends, s)
	}
	return NewPatch(layout, steps), nil
}

// endsOf returns the offset behind each step's bytes, in the checkpoint that the steps give.
func endsOf(steps []Step) []int64 {
	ends := make([]int64, len(steps))
	var end int64
	for i, s := range steps {
		end += s.Size
		ends[i] = end
	}
	return ends
}

// appendRange appends the parts of the earlier steps that give the bytes which a later step copies.
func appendRange(steps, earlier []Step, ends []int64, wanted Step) []Step {
	from, to := wanted.Offset, wanted.Offset+wanted.Size
	for i := sort.Search(len(ends), func(i int) bool { return ends[i] > from }); from < to; i++ {
		start, end := ends[i]-earlier[i].Size, min(ends[i], to)
		steps = append(steps, earlier[i].Cut(from-start, end-start))
		from = end
	}
	return steps
}

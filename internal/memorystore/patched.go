package memorystore

import (
	"context"
	"errors"
	"iter"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

var errMisfit = errors.New("its patch names bytes that the checkpoint below it doesn't have")

// patched is a stored checkpoint with a patch, cut into chunks. The stored chunks that the patch copies whole stay as they are.
type patched struct {
	base   *reader // nil: the patch copies nothing
	layout []byte
	chunks []patchedChunk
}

// patchedChunk is one chunk of a patched checkpoint. A new chunk's hash is zero until hashNewChunks has run.
type patchedChunk struct {
	ref

	spans    []span
	isStored bool // it's a whole chunk of the base
}

// span is a part of a patchedChunk: new bytes, or a range of the stored chunk with that place in the base's list.
type span struct {
	checkpoint.Step

	place int
}

// openPatched plans the chunks of a row's checkpoint. The caller calls close.
func (s *Store) openPatched(ctx context.Context, of checkpoint.Row) (*patched, error) {
	layout, steps, err := of.Patch.Parse()
	if err != nil {
		return nil, err
	}
	p := &patched{layout: []byte(layout)}
	var cursor baseCursor
	for _, step := range steps {
		if !step.IsCopy() {
			p.addSpan(span{Step: step})
			continue
		}
		if p.base == nil {
			if p.base, err = s.openReader(ctx, of.Manifest, of.Nodes); err != nil {
				return nil, err
			}
		}
		if err := p.addCopy(step, &cursor); err != nil {
			p.close()
			return nil, err
		}
	}
	return p, nil
}

func (p *patched) close() {
	if p.base != nil {
		p.base.close()
	}
}

// baseCursor is a place in the base's list of chunks, with that chunk's offset in the checkpoint.
type baseCursor struct {
	place  int
	offset int64
}

func (p *patched) addCopy(step checkpoint.Step, at *baseCursor) error {
	for from, to := step.Offset, step.Offset+step.Size; from < to; {
		if at.place == len(p.base.m.chunks) {
			return errMisfit
		}
		stored := p.base.m.chunks[at.place]
		end := at.offset + int64(stored.size)
		if from >= end {
			at.place, at.offset = at.place+1, end
			continue
		}
		part := span{checkpoint.Step{Offset: from - at.offset, Size: min(to, end) - from}, at.place}
		if part.Size == int64(stored.size) {
			p.chunks = append(p.chunks, patchedChunk{ref: stored, spans: []span{part}, isStored: true})
		} else {
			p.addSpan(part)
		}
		from += part.Size
	}
	return nil
}

// addSpan adds bytes to the last chunk while that is new and has room, and else to further chunks.
func (p *patched) addSpan(s span) {
	for s.Size > 0 {
		if n := len(p.chunks); n == 0 || p.chunks[n-1].isStored || p.chunks[n-1].size == maxChunkSize {
			p.chunks = append(p.chunks, patchedChunk{})
		}
		last := &p.chunks[len(p.chunks)-1]
		size := min(s.Size, int64(maxChunkSize-last.size))
		last.spans = append(last.spans, span{s.Cut(0, size), s.place})
		last.size += uint32(size) //nolint:gosec // it's at most maxChunkSize
		s.Step = s.Cut(size, s.Size)
	}
}

// list returns the list of chunks, as proto/MEMORY.md has it.
func (p *patched) list() []byte {
	list := make([]byte, 0, len(p.chunks)*refSize)
	for _, c := range p.chunks {
		list = c.appendTo(list)
	}
	return list
}

// each passes use the bytes of some of the chunks, which are in their order. use mustn't keep them.
func (p *patched) each(ctx context.Context, chunks []patchedChunk, use func(data []byte) error) error {
	next, stop := iter.Pull2(p.sourcesOf(ctx, chunks))
	defer stop()
	joined := newBuffer(maxChunkSize)
	defer joined.free()
	source, place := []byte(nil), -1
	for _, c := range chunks {
		data := joined.data[:0]
		for _, s := range c.spans {
			if !s.IsCopy() {
				data = append(data, s.Data...)
				continue
			}
			if s.place != place {
				var err error
				source, err, _ = next()
				if err != nil {
					return err
				}
				place = s.place
			}
			if s.Size == int64(c.size) {
				data = source[s.Offset : s.Offset+s.Size]
			} else {
				data = append(data, source[s.Offset:s.Offset+s.Size]...)
			}
		}
		if err := use(data); err != nil {
			return err
		}
	}
	return nil
}

// sourcesOf yields the stored chunks that the spans of some chunks name, each until the next is asked for.
func (p *patched) sourcesOf(ctx context.Context, chunks []patchedChunk) iter.Seq2[[]byte, error] {
	var needed []ref
	place := -1
	for _, c := range chunks {
		for _, s := range c.spans {
			if s.IsCopy() && s.place != place {
				needed, place = append(needed, p.base.m.chunks[s.place]), s.place
			}
		}
	}
	return func(yield func([]byte, error) bool) {
		isWanted := true
		err := p.base.each(ctx, needed, func(data []byte) error {
			isWanted = yield(data, nil)
			if !isWanted {
				return context.Canceled
			}
			return nil
		})
		if isWanted {
			yield(nil, err)
		}
	}
}

func (p *patched) sendTo(ctx context.Context, w wire) error {
	if err := w.write(appendBlock(appendBlock([]byte{tagManifest}, p.layout), p.list())); err != nil {
		return err
	}
	return p.each(ctx, p.chunks, w.writeChunk)
}

package memorystore

import (
	"cmp"
	"context"
)

// relay passes the checkpoint from the worker to the store of Upload.To, one chunk at a time. It returns when the
// checkpoint is on that node's disk, and writes nothing here.
func (up *upload) relay(ctx context.Context, w wire) error {
	var workerErr error
	fromWorker := func(ctx context.Context, wanted []ref, use func([]byte) error) error {
		var useErr error
		defer closeWith(ctx, w.conn)()
		err := up.passChunks(w, wanted, func(data []byte) error {
			useErr = use(data)
			return useErr
		})
		if useErr == nil && ctx.Err() == nil {
			workerErr = err
		}
		return err
	}
	err := up.s.askNode(ctx, up.To, func(ctx context.Context, c call) error {
		return sender{up.m, fromWorker}.put(ctx, c, up.Base)
	})
	return cmp.Or(workerErr, err)
}

// passChunks reads and checks all chunks, and passes the wanted ones to use. The worker sends the others too, because
// a hash alone must give it no access to a chunk that the other node has.
func (up *upload) passChunks(w wire, wanted []ref, use func([]byte) error) error {
	if len(up.m.chunks) == 0 {
		return nil
	}
	if err := w.write(up.m.marks(up.m.distinct)); err != nil {
		return err
	}
	b := newBuffer(maxChunkSize)
	defer b.free()
	for _, r := range up.m.distinct {
		data := b.data[:r.size]
		if err := w.read(data); err != nil {
			return err
		}
		if !r.matches(data) {
			return errWrongHash(r)
		}
		if len(wanted) == 0 || wanted[0] != r {
			continue
		}
		wanted = wanted[1:]
		if err := use(data); err != nil {
			return err
		}
	}
	return nil
}

package carry

import (
	"bufio"
	"net"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// frame is one message between two processes, which may be of different versions. It's a msgpack map,
// so fields may be added, and must keep their names. A connection has one leg.
type frame struct {
	// The first frame of the caller.
	Request  *driver.Request `msgpack:",omitempty"`
	Deadline time.Time       `msgpack:",omitempty"`
	// The first frame of the host, unless it has an error.
	Place *driver.Place `msgpack:",omitempty"`

	Payload  []byte           `msgpack:",omitempty"`
	Last     bool             `msgpack:",omitempty"` // the result, or the end of the caller's chunks
	Progress *driver.Progress `msgpack:",omitempty"`
	Error    []byte           `msgpack:",omitempty"` // a snakepitv1.Error
	Cancel   bool             `msgpack:",omitempty"` // without it, a caller that hangs up counts as lost
}

// wire is a connection that carries frames. One goroutine reads, and any may write.
type wire struct {
	conn    net.Conn
	decoder *msgpack.Decoder
}

func newWire(conn net.Conn) wire {
	return wire{conn: conn, decoder: msgpack.NewDecoder(bufio.NewReader(conn))}
}

func (w wire) read() (f frame, err error) {
	err = w.decoder.Decode(&f)
	return f, err
}

func (w wire) write(f frame) error {
	data, err := msgpack.Marshal(f)
	if err == nil {
		_, err = w.conn.Write(data)
	}
	return err
}

func (w wire) close() { _ = w.conn.Close() } // It may be closed already.

func (w wire) writeError(err error) {
	if data, failure := proto.Marshal(errdefs.ToProto(err)); failure == nil {
		_ = w.write(frame{Error: data}) // The caller may have left.
	}
}

func (f frame) err() error {
	if f.Error == nil {
		return nil
	}
	var e snakepitv1.Error
	if err := proto.Unmarshal(f.Error, &e); err != nil {
		return errdefs.Wrap(errdefs.Protocol, err, "an error of the next host")
	}
	return errdefs.FromProto(&e)
}

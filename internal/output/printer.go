package output

import (
	"fmt"
	"io"

	"github.com/snakepit-go/snakepit/proto/values"
)

// plain is the value where it's text or bytes, else nil. Bytes are []byte, text is a string.
func plain(payload []byte) any {
	if len(payload) == 0 || container(payload[0]) {
		return nil
	}
	var v any
	if values.Decode(payload, &v) != nil {
		return nil
	}
	switch v := v.(type) {
	case string, []byte:
		return v
	case values.ByteArray:
		return []byte(v)
	default:
		return nil
	}
}

// container reports whether a value that begins with b is an array or a map, and
// so perhaps large.
func container(b byte) bool {
	short := b >= 0x80 && b <= 0x9f // msgpack's fixmap and fixarray
	long := b >= 0xdc && b <= 0xdf  // array 16, array 32, map 16 and map 32
	return short || long
}

// Printer prints what a call gives.
type Printer struct {
	Out, Err io.Writer
	Progress *ProgressBar
	JSON     bool   // -o json
	Save     string // --save
}

// Chunk prints one chunk of a stream, as it comes.
func (p *Printer) Chunk(payload []byte) error {
	p.Progress.clear()
	return writeLine(p.Out, payload)
}

// Result prints what a tool returned: text and bytes as they are, a data frame on a terminal as a table, anything
// else as JSON. Text can't drive a terminal. A pipe gets it unchanged, since a result is data for the next program.
func (p *Printer) Result(payload []byte) error {
	p.Progress.End()
	files := filesOf(payload)
	givesFiles := len(files) > 0 && !p.JSON
	if p.Save != "" || givesFiles {
		return p.save(files, payload)
	}
	if !p.JSON {
		switch v := plain(payload).(type) {
		case string:
			if IsTerminal(p.Out) {
				v = Clean(v)
			}
			_, err := io.WriteString(p.Out, v+"\n")
			return err
		case []byte:
			return p.bytes(v)
		}
		if IsTerminal(p.Out) {
			if t, ok := frameOf(payload); ok {
				return writeFrame(p.Out, t)
			}
		}
	}
	return writeIndented(p.Out, payload)
}

// bytes prints binary data as it is, but not on a terminal.
func (p *Printer) bytes(data []byte) error {
	if IsTerminal(p.Out) {
		_, err := fmt.Fprintf(p.Err, "snakepit: the result is %d bytes of binary data: redirect stdout to a file, or use -o json\n", len(data))
		return err
	}
	_, err := p.Out.Write(data)
	return err
}

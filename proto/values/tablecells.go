package values

import (
	"cmp"
	"encoding/binary"
	"reflect"
	"time"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// An encodedList stands for the []any of a [Column] whose cells go straight into their variables.
type encodedList struct {
	n     int
	cells []byte // one value after the other
}

// encodedCells reads the elements of a column, but leaves those of a list encoded.
func (p parser) encodedCells() (any, error) {
	if p.peek() != kindArray {
		return p.any()
	}
	n, err := p.enterArray()
	start := p.at
	err = p.skipEach(n, err)
	return encodedList{n, p.data[start:p.at]}, err
}

// A cellReader reads the cells of a column, each once and in order.
type cellReader struct {
	in    *reader // of an encodedList, and else of the number that number has
	array Array
	dtype dtype // of array; zero: the column is a list, or Go has no type for its elements
	zone  *time.Location
	at    func(int) any // nil for an encodedList

	number [widest]byte
}

func (d decoder) cellsOf(c Column) *cellReader {
	if list, ok := c.Values.(encodedList); ok {
		return &cellReader{in: newReader(list.cells, d.depth)}
	}
	r := &cellReader{in: newReader(nil, d.depth), zone: cmp.Or(c.zone(), time.UTC), at: c.at()}
	r.array, _ = c.Values.(Array)
	if t, err := r.array.elements(); err == nil {
		r.dtype = t
	}
	return r
}

// cell reads the cell of a row into v. f is the field that v is, or nil.
func (d decoder) cell(r *cellReader, row int, p *plan, f *field, v reflect.Value) error {
	if r.at == nil || r.loadNumber(row) {
		if r.in.peek() == kindNil {
			d = d.forNone(f)
		}
		return decoder{r.in, d.rules}.value(p, v)
	}
	if pointedTo(p.t) == reflect.TypeFor[time.Time]() {
		if t, ok := r.time(row); ok {
			setTo(target(v), t)
			return nil
		}
	}
	cell := r.at(row)
	if cell == nil {
		d = d.forNone(f)
	}
	return d.assignAny(cell, v)
}

// loadNumber gives r.in an element of one of pandas' default dtypes as msgpack. It reports false for any other dtype.
func (r *cellReader) loadNumber(row int) bool {
	b := r.number[:0]
	switch d := &r.dtype; {
	case d.is('i', 8):
		b = binary.BigEndian.AppendUint64(append(b, msgpcode.Int64), r.word(row))
	case d.is('f', 8):
		b = binary.BigEndian.AppendUint64(append(b, msgpcode.Double), r.word(row))
	case d.is('b', 1):
		b = appendBool(b, r.array.Data[row] != 0)
	default:
		return false
	}
	r.in.source = source{data: b}
	return true
}

func (r *cellReader) word(row int) uint64 { return r.dtype.order.Uint64(r.array.Data[8*row:]) }

// time reports false for a cell that is no time, or is missing.
func (r *cellReader) time(row int) (time.Time, bool) {
	if !r.dtype.is('M', 8) {
		return time.Time{}, false
	}
	ticks := int64(r.word(row)) //nolint:gosec // two's complement
	t, err := r.dtype.ticks.time(ticks)
	return t.In(r.zone), ticks != notATime && err == nil
}

package plugin

import "bytes"

// maxLine bounds what is kept of one line. go-plugin's own scanner gives up at 64 KiB.
const maxLine = 16 << 10

// The values for the parameter cut of lineCutter.fn.
const (
	cutLine   = true
	wholeLine = false
)

// lineCutter cuts what a worker prints into lines of at most maxLine bytes. What
// comes behind them, up to the end of the line, is dropped. It belongs to one goroutine.
type lineCutter struct {
	fn      func(line []byte, cut bool) // fn may use line only until it returns
	partial []byte
	long    bool // fn has had the beginning of this line
}

// Write implements io.Writer. It never fails.
func (c *lineCutter) Write(p []byte) (int, error) {
	n := len(p)
	for len(p) > 0 {
		line, rest, whole := bytes.Cut(p, []byte{'\n'})
		c.add(line)
		if whole {
			c.end()
		}
		p = rest
	}
	return n, nil
}

func (c *lineCutter) add(part []byte) {
	if c.long {
		return
	}
	room := maxLine - len(c.partial)
	c.partial = append(c.partial, part[:min(len(part), room)]...)
	if len(part) > room {
		c.fn(c.partial, cutLine)
		c.partial = c.partial[:0]
		c.long = true
	}
}

// end ends the line, with or without its newline.
func (c *lineCutter) end() {
	if !c.long {
		c.fn(bytes.TrimRight(c.partial, "\r"), wholeLine)
	}
	c.partial = c.partial[:0]
	c.long = false
}

// Close ends a last line that has no newline.
func (c *lineCutter) Close() {
	if len(c.partial) > 0 {
		c.end()
	}
}

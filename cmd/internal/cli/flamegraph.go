package cli

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"hash/crc32"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Sizes in pixels.
const (
	width       = 1200
	margin      = 10
	rowHeight   = 20
	titleHeight = 40
	charWidth   = 7.3
	minWidth    = 0.5
)

// flameGraph is a function with the functions that it has called. The zero value is an empty profile.
// It's drawn as an SVG without scripts, with callers above what they call, the adapter's functions orange and libraries blue.
type flameGraph struct {
	library  bool
	total    time.Duration
	children map[string]*flameGraph // by label
}

// Add counts the time of a stack whose most recent frame is last.
func (g *flameGraph) Add(frames []errdefs.Frame, d time.Duration) {
	g.total += d
	if len(frames) == 0 {
		return
	}
	f := frames[0]
	label := fmt.Sprintf("%s (%s:%d)", f.Function, path.Base(f.File), f.Line)
	if g.children == nil {
		g.children = map[string]*flameGraph{}
	}
	if g.children[label] == nil {
		g.children[label] = &flameGraph{library: f.IsLibrary()}
	}
	g.children[label].Add(frames[1:], d)
}

// Total is the time of all stacks.
func (g *flameGraph) Total() time.Duration { return g.total }

// SVG draws the graph.
func (g *flameGraph) SVG(title string) []byte {
	var boxes bytes.Buffer
	rows := g.draw(&boxes, margin, 0, max(g.total, 1))
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="monospace" font-size="12">
<rect width="100%%" height="100%%" fill="#fff"/><text x="%d" y="24" font-size="16">%s</text>
%s</svg>
`, width, titleHeight+rows*rowHeight+margin, margin, escapeFrame(title), &boxes)
}

// draw writes the boxes below g, and returns the number of rows down to the last of them.
func (g *flameGraph) draw(out *bytes.Buffer, x float64, row int, all time.Duration) (rows int) {
	rows = row
	for _, label := range slices.Sorted(maps.Keys(g.children)) {
		child := g.children[label]
		share := float64(child.total) / float64(all)
		w := share * (width - 2*margin)
		y := titleHeight + row*rowHeight
		if w >= minWidth {
			shown := []rune(label)
			shown = shown[:min(len(shown), max(int(w/charWidth)-1, 0))]
			fmt.Fprintf(out, `<g><title>%s: %s, %.1f %%</title><rect x="%.1f" y="%d" width="%.1f" height="%d" rx="2" fill="hsl(%d 85%% 72%%)" stroke="#fff"/><text x="%.1f" y="%d">%s</text></g>`+"\n",
				escapeFrame(label), child.total.Round(time.Millisecond), 100*share, x, y, w, rowHeight, child.hue(label), x+4, y+14, escapeFrame(string(shown)))
			rows = max(rows, child.draw(out, x, row+1, all))
		}
		x += w
	}
	return rows
}

func (g *flameGraph) hue(label string) uint32 {
	const orange, blue, spread = 15, 195, 30
	hue := crc32.ChecksumIEEE([]byte(label)) % spread
	if g.library {
		return blue + hue
	}
	return orange + hue
}

func escapeFrame(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(names.Line(text, len(text)))) // a Builder never fails
	return b.String()
}

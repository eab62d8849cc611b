package cli

import (
	"encoding/xml"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type picture struct {
	Title string `xml:"text"`
	Boxes []box  `xml:"g"`
}

type box struct {
	Title string `xml:"title"`
	Rect  rect   `xml:"rect"`
}

type rect struct {
	X     float64 `xml:"x,attr"`
	Y     float64 `xml:"y,attr"`
	Width float64 `xml:"width,attr"`
}

func draw(t *testing.T, g *flameGraph, title string) (p picture) {
	t.Helper()
	if err := xml.Unmarshal(g.SVG(title), &p); err != nil {
		t.Fatal(err)
	}
	return p
}

func stack(functions ...string) (frames []errdefs.Frame) {
	for _, function := range functions {
		frames = append(frames, errdefs.Frame{File: "/srv/a.py", Line: 1, Function: function})
	}
	return frames
}

func TestBoxesAreAsWideAsTheirTimeAndLieBelowTheirCallers(t *testing.T) {
	t.Parallel()
	var g flameGraph
	g.Add(stack("main", "save"), time.Second)
	g.Add(stack("main", "load"), time.Second)
	g.Add(stack("main", "load"), time.Second)
	g.Add(stack("main"), time.Second)
	g.Add(stack("main", "too narrow to see"), time.Microsecond)
	want := []box{
		{"main (a.py:1): 4s, 100.0 %", rect{10, 40, 1180}},
		{"load (a.py:1): 2s, 50.0 %", rect{10, 60, 590}},
		{"save (a.py:1): 1s, 25.0 %", rect{600, 60, 295}},
	}
	if diff := cmp.Diff(want, draw(t, &g, "").Boxes); diff != "" || g.Total() != 4*time.Second+time.Microsecond {
		t.Errorf("the total is %s\n%s", g.Total(), diff)
	}
}

func TestNamesStayText(t *testing.T) {
	t.Parallel()
	var g flameGraph
	g.Add(stack("<module>"), time.Second)
	if got := draw(t, &g, "</text> & more"); got.Title != "</text> & more" || got.Boxes[0].Title != "<module> (a.py:1): 1s, 100.0 %" {
		t.Errorf("got %+v", got)
	}
}

func TestEmptyProfileIsAPictureWithoutBoxes(t *testing.T) {
	t.Parallel()
	if got := draw(t, &flameGraph{}, "idle"); got.Title != "idle" || len(got.Boxes) > 0 {
		t.Errorf("got %+v", got)
	}
}

func TestNamesDriveNoTerminal(t *testing.T) {
	t.Parallel()
	var g flameGraph
	g.Add(stack("a\u009bb\nc"), time.Second)
	if got := draw(t, &g, "d\u009be"); got.Title != "d e" || got.Boxes[0].Title != "a b c (a.py:1): 1s, 100.0 %" {
		t.Errorf("got %+v", got)
	}
}

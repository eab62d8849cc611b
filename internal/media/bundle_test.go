package media_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/media"
)

func TestOutputIsNamedUnlessItsTextOrItsPictureWillDo(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		bundle map[string]string
		want   string
	}{
		{map[string]string{"text/plain": "<Point>"}, ""},
		{map[string]string{"text/plain": "   a\n0  1", "text/html": "<table>"}, ""},
		{map[string]string{"image/png": "iVBO", "image/svg+xml": "<svg>"}, ""},
		{map[string]string{"text/plain": "<Styler at 0x7f>", "text/html": "<table>"}, "HTML"},
		{map[string]string{"text/plain": "Digraph()", "image/svg+xml": "<svg>"}, "an SVG image"},
		{map[string]string{"text/html": "<script>", "application/vnd.plotly.v1+json": "{}"}, "a plotly chart"},
		{map[string]string{"application/vnd.vegalite.v5+json": "{}"}, "a Vega chart"},
		{map[string]string{"text/plain": "alt.Chart(...)", "text/html": "<script>vegaEmbed()"}, "a Vega chart"},
		{map[string]string{"text/plain": "<Math object>", "text/latex": "$x$"}, "text/latex"},
	} {
		if got := strings.Join(media.Unseen([]map[string]string{c.bundle, c.bundle}), ", "); got != c.want {
			t.Errorf("%v gives %q, want %q", c.bundle, got, c.want)
		}
	}
}

package media

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/names"
)

// Unseen names what a reader misses who gets only the plain text and the pictures of a cell's outputs, each name once.
// A bundle has the forms of one output, by their media types.
func Unseen(bundles []map[string]string) (all []string) {
	const most = 10 // A cell chooses the types.
	for _, bundle := range bundles {
		if name := unseen(bundle); name != "" && !slices.Contains(all, name) && len(all) < most {
			all = append(all, name)
		}
	}
	return all
}

// Prose returns the Markdown or LaTeX of a bundle whose plain text says nothing, or else "".
func Prose(bundle map[string]string) string {
	if hasContent(bundle["text/plain"]) {
		return ""
	}
	return cmp.Or(bundle["text/markdown"], bundle["text/latex"])
}

// unseen is empty if the bundle's picture or its text will do, as the text of a data frame does.
func unseen(bundle map[string]string) string {
	types := slices.DeleteFunc(slices.Sorted(maps.Keys(bundle)), func(t string) bool { return t == "text/plain" })
	has := func(prefixes ...string) bool {
		return slices.ContainsFunc(types, func(t string) bool {
			return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(t, prefix) })
		})
	}
	switch {
	case len(types) == 0, has(PNGType, "image/jpeg", "image/gif"):
		return ""
	case has("application/vnd.plotly."):
		return "a plotly chart"
	case has("application/vnd.vega"), strings.Contains(bundle["text/html"], "vegaEmbed"): // altair sends HTML by default.
		return "a Vega chart"
	case has("image/svg+xml"):
		return "an SVG image"
	case hasContent(bundle["text/plain"]):
		return ""
	case has("text/html"):
		return "HTML"
	}
	return names.Cut(types[0])
}

// hasContent reports false for a text such as <IPython.core.display.HTML object>.
func hasContent(text string) bool {
	return text != "" && (!strings.HasPrefix(text, "<") || !strings.HasSuffix(text, ">"))
}

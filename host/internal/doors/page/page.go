package page

import (
	"cmp"
	"embed"
	"net/http"
	"path"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
)

//go:embed assets
var assets embed.FS

// policy lets no text become code: there are no inline scripts, and no markup is made of strings.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; media-src data:; " +
	"frame-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'"

// framePolicy is for frame.html, in which the page shows a cell's markup. No script runs there, and nothing is loaded.
// The frame has the page's origin, so that the page can fill it.
const framePolicy = "sandbox allow-same-origin; default-src 'none'; style-src 'unsafe-inline'; img-src data:; media-src data:; " +
	"frame-ancestors 'self'; base-uri 'none'; form-action 'none'"

// Routes lists the page's routes. The assets need no token: they hold no data, and show where to sign in.
func (p *Page) Routes() []web.Route {
	return []web.Route{
		{Pattern: "GET /{$}", Role: web.Public, Serve: serveAsset},
		{Pattern: "GET /assets/{name}", Role: web.Public, Serve: serveAsset},
		{Pattern: "GET /docs", Role: web.Public, Serve: redirectToTools},
		{Pattern: "GET /v1/charts", Role: access.Read, Serve: func(w http.ResponseWriter, _ *http.Request) error { return web.WriteJSON(w, p.points.Load()) }},
	}
}

// redirectToTools sends a relative address, which is right under any sub-path. http.Redirect would make it absolute.
func redirectToTools(w http.ResponseWriter, r *http.Request) error {
	location := "./#tools"
	asked, _, _ := strings.Cut(r.RequestURI, "?")
	if strings.HasSuffix(asked, "/") {
		location = "../#tools"
	}
	w.Header().Set("Location", location)
	w.WriteHeader(http.StatusFound)
	return nil
}

func serveAsset(w http.ResponseWriter, r *http.Request) error {
	name := cmp.Or(r.PathValue("name"), "index.html")
	content, err := assets.ReadFile("assets/" + name)
	if err != nil {
		return web.Refusal(http.StatusNotFound, "there is no such asset")
	}
	types := map[string]string{".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
	w.Header().Set("Content-Security-Policy", policy)
	if name == "frame.html" {
		w.Header().Set("Content-Security-Policy", framePolicy)
	}
	web.WriteCached(w, r, types[path.Ext(name)]+"; charset=utf-8", content)
	return nil
}

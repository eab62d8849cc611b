package web

import (
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/arrival"
)

// routable returns an address as the routes know it. That has no trailing slash, and no public sub-path,
// which some proxies pass on.
func (s *Server) routable(u *url.URL, prefix string) (*url.URL, error) {
	escaped := u.EscapedPath()
	clean := path.Clean(escaped)
	if escaped == "//" || (clean != escaped && clean+"/" != escaped) {
		return nil, Refusal(http.StatusBadRequest, "the path has an empty part, . or ..")
	}
	if clean != escaped {
		u = withPath(u, clean)
	}
	if prefix != "" && strings.HasPrefix(escaped, prefix+"/") && len(s.methodsAt(u)) == 0 {
		u = withPath(u, path.Clean(strings.TrimPrefix(escaped, prefix)))
	}
	return u, nil
}

func withPath(u *url.URL, escaped string) *url.URL {
	changed := *u
	changed.RawPath = escaped
	changed.Path, _ = url.PathUnescape(escaped) // It's a part of a path that was parsed.
	return &changed
}

// lacksSlash reports whether a request names the public sub-path itself. The page's relative addresses
// need a slash after that.
func (s *Server) lacksSlash(r *http.Request) bool {
	return r.URL.Path == arrival.Of(r.Context()).Prefix && len(s.methodsAt(r.URL)) == 0
}

// methodsAt lists the methods for which a route takes an address.
func (s *Server) methodsAt(u *url.URL) (all []string) {
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		if _, pattern := s.mux.Handler(&http.Request{Method: method, URL: u}); pattern != "/" {
			all = append(all, method)
		}
	}
	return all
}

// noRoute returns the error for a request that no route takes: 405 if another method would do, else 404.
func (s *Server) noRoute(w http.ResponseWriter, r *http.Request) error {
	if allowed := s.methodsAt(r.URL); len(allowed) > 0 {
		w.Header()["Allow"] = allowed
		return Refusal(http.StatusMethodNotAllowed, "this path takes %s", strings.Join(allowed, " or "))
	}
	return Refusal(http.StatusNotFound, "there is no such path; /openapi.json lists those of the tools")
}

package web

import (
	"net/http"
	"net/url"
	"path"
	"strings"
)

// withoutPrefix returns an address as the routes know it, which is without the public sub-path. It also
// escapes the query's semicolons, at which package url would drop their pairs.
func (s *Server) withoutPrefix(u *url.URL, prefix string) (*url.URL, error) {
	if strings.Contains(u.RawQuery, ";") {
		u = new(*u)
		u.RawQuery = strings.ReplaceAll(u.RawQuery, ";", "%3B")
	}
	escaped := u.EscapedPath()
	clean := path.Clean(escaped)
	if escaped == "//" || (clean != escaped && clean+"/" != escaped) {
		return nil, Refusal(http.StatusBadRequest, "the path has an empty part, . or ..")
	}
	if prefix != "" && strings.HasPrefix(escaped, prefix+"/") && len(s.methodsAt(u)) == 0 {
		u = withPath(u, strings.TrimPrefix(escaped, prefix))
	}
	return u, nil
}

func withPath(u *url.URL, escaped string) *url.URL {
	changed := *u
	changed.RawPath = escaped
	changed.Path, _ = url.PathUnescape(escaped) // It's a part of a path that was parsed.
	return &changed
}

// redirectOf returns the Location for an address with a slash too many or too few, and "" for any other.
// The server doesn't answer such an address itself, since a proxy's rule for the exact path wouldn't apply.
func (s *Server) redirectOf(u *url.URL) string {
	escaped, prefix := u.EscapedPath(), s.cfg.Edge.Proxies.Prefix
	var location string
	switch {
	case escaped != "/" && strings.HasSuffix(escaped, "/"):
		location = "../" + path.Base(escaped) // A relative address is right below any sub-path.
	case u.Path == prefix && len(s.methodsAt(u)) == 0:
		location = prefix + "/" // The page's relative addresses need the slash.
	default:
		return ""
	}
	if u.RawQuery != "" {
		location += "?" + u.RawQuery
	}
	return location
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

package web

import (
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	codeLife  = 15 * time.Minute
	loginLife = 12 * time.Hour
	maxLogins = 16 // of one principal; a further login ends the oldest
	// maxJWTLogins bounds the logins of all subjects together.
	maxJWTLogins = 1024
	// keyHeader has the second half of a login. A browser sends cookies to every port of a host, also to
	// another user's server on loopback. This half is in the page's storage, which no other port can read.
	keyHeader = "Snakepit-Login"
)

// logins are the browsers that have signed in, and the codes with which a browser can sign in.
type logins struct {
	mu  sync.Mutex // guards all
	all []login
}

type login struct {
	secret string
	caller caller
	until  time.Time
}

// add records a secret. It forgets expired logins, and the oldest logins beyond maxLogins and maxJWTLogins.
func (l *logins) add(secret string, c caller, life time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	var own, byJWT int // the logins so far, from the newest on
	l.all = slices.Insert(l.all, 0, login{secret: secret, caller: c, until: now.Add(life)})
	l.all = slices.DeleteFunc(l.all, func(x login) bool {
		isJWT := x.caller.jwt != ""
		isOwn := x.caller.Principal == c.Principal || (isJWT && x.caller.Name == c.Name)
		if isOwn {
			own++
		}
		if isJWT {
			byJWT++
		}
		return now.After(x.until) || (isOwn && own > maxLogins) || (isJWT && byJWT > maxJWTLogins)
	})
}

// list returns all logins, the newest first.
func (l *logins) list() []login {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.all)
}

// find returns no principal for an unknown secret.
func (l *logins) find(secret string) caller { return l.use(secret, repeatedly) }

// take finds a secret as find does, and then forgets it.
func (l *logins) take(secret string) caller { return l.use(secret, onceOnly) }

// The values for the parameter ends of use.
const (
	onceOnly   = true
	repeatedly = false
)

func (l *logins) use(secret string, ends bool) caller {
	if secret == "" {
		return caller{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, x := range l.all {
		if subtle.ConstantTimeCompare([]byte(x.secret), []byte(secret)) == 1 && time.Now().Before(x.until) {
			if ends {
				l.all = slices.Delete(l.all, i, i+1)
			}
			return x.caller
		}
	}
	return caller{}
}

// PageURL returns an address that signs one browser in as an operator, within 15 minutes. For a
// nil Server it returns "". The code is in the fragment, which no browser sends and no proxy logs.
func (s *Server) PageURL() string {
	if s == nil {
		return ""
	}
	code := rand.Text()
	s.logins.add("code "+code, newConsole(), codeLife)
	if public := s.cfg.Edge.Proxies; public.Origin != "" {
		return public.Origin + public.Prefix + "/#code=" + code
	}
	return s.URL() + "/#code=" + code
}

// login signs a browser in. The request's body is a code from PageURL, a token or a JWT.
func (s *Server) login(w http.ResponseWriter, r *http.Request) (err error) {
	secret := strings.TrimSpace(string(Body(r)))
	c := s.logins.take("code " + secret)
	if c.Principal == nil {
		c, err = s.bySecret(r.Context(), secret)
	}
	if err != nil {
		s.logRefusal(r, err)
		return err
	}
	cookie, key := rand.Text(), rand.Text()
	s.logins.add("login "+cookie+key, c, loginLife)
	http.SetCookie(w, &http.Cookie{Name: s.cookieName(), Value: cookie, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: cameByTLS(r)}) //nolint:gosec // without TLS a browser would drop a secure cookie
	return WriteJSON(w, map[string]string{"key": key})
}

// cameByTLS reports whether a browser has used TLS, up to this server or up to a proxy.
func cameByTLS(r *http.Request) bool {
	return r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://") || strings.HasPrefix(r.Header.Get("X-Forwarded-Proto"), "https")
}

func (s *Server) logout(w http.ResponseWriter, r *http.Request) error {
	s.logins.take(s.loginOf(r))
	return WriteJSON(w, struct{}{})
}

func (s *Server) cookieName() string { return "snakepit-" + s.port() }

func (s *Server) loginOf(r *http.Request) string {
	cookie, err := r.Cookie(s.cookieName())
	if err != nil {
		return ""
	}
	return "login " + cookie.Value + r.Header.Get(keyHeader)
}

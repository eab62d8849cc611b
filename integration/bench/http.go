package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"
	"time"
)

func (s *systems) startHTTP(ctx context.Context, w workload) (system, error) {
	h, err := s.serve(ctx, "http", w)
	if err != nil {
		return nil, err
	}
	token, err := h.ask(ctx, "token", "create", "bench")
	return postsTo([]string{strings.TrimPrefix(h.URL, "http://")}, token), err
}

// startFastAPI starts the FastAPI server processes, each on its own port. With a shared port, one process might accept
// most connections and leave the other idle.
func (s *systems) startFastAPI(ctx context.Context) (system, error) {
	token := rand.Text()
	var addresses []string
	for range workers {
		address, err := s.startTwin(ctx, fastAPI, token)
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, address)
	}
	return postsTo(addresses, token), nil
}

// startTwin starts a server of FastAPI or FastMCP, and returns its address.
func (s *systems) startTwin(ctx context.Context, name, token string) (string, error) {
	p, err := s.process(ctx, s.python, folder+"twin.py", name, token, s.dir)
	if err != nil {
		return "", err
	}
	return p.ready, nil
}

// exchange is the HTTP request that one connection sends repeatedly, with the expected body of the answer. If answer is
// nil, any body with the status 200 counts.
type exchange struct {
	address         netip.AddrPort
	request, answer []byte
}

// postsTo returns a system that calls the tool echo_text by HTTP POST. Each caller has its own connection to one of the
// addresses.
func postsTo(addresses []string, token string) system {
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		text := `"` + hex.EncodeToString(w.data())[:w.Size] + `"`
		return exchangeWith(ctx, addresses, w, d, func(address netip.AddrPort) exchange {
			return exchange{address, requestOf(address, token, "echo_text", []byte(`{"data":`+text+`}`)), []byte(text)}
		})
	}
}

func requestOf(address netip.AddrPort, token, tool string, body []byte) []byte {
	const form = "POST /v1/tools/%s HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
	return fmt.Appendf(nil, form, tool, address, token, len(body), body)
}

// exchangeWith spreads the workload's callers over the addresses, and lets each repeat its exchange for the duration d.
func exchangeWith(ctx context.Context, addresses []string, w workload, d time.Duration, exchangeAt func(netip.AddrPort) exchange) (figures, error) {
	var all []exchange
	for caller := range w.Callers {
		address, err := netip.ParseAddrPort(addresses[caller%len(addresses)])
		if err != nil {
			return figures{}, err
		}
		all = append(all, exchangeAt(address))
	}
	r, err := repeatExchanges(ctx, all, d)
	return figuresOf(r), err
}

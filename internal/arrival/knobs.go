package arrival

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"
)

// ParseNetworks reads IP addresses and networks in CIDR notation.
func ParseNetworks(texts []string) ([]netip.Prefix, error) {
	var all []netip.Prefix
	for i, text := range texts {
		if address, err := netip.ParseAddr(text); err == nil {
			all = append(all, netip.PrefixFrom(address.Unmap(), address.Unmap().BitLen()))
			continue
		}
		network, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("entry %d is neither an IP address nor a network such as 10.0.0.0/8", i+1)
		}
		all = append(all, network)
	}
	return all, nil
}

// ParsePublic splits a public address, which may also be only a sub-path, or empty.
func ParsePublic(text string) (origin, prefix string, err error) {
	wrong := errors.New("want an address such as https://example.com/tools, or only a path such as /tools, without a user or a query")
	u, err := url.Parse(text)
	if err != nil || u.User != nil || strings.ContainsAny(text, "?#") {
		return "", "", wrong
	}
	origin, prefix = originOf(u.Scheme, u.Host), prefixOf(u.Path)
	hasWrongOrigin := origin == "" && u.Scheme+u.Host != ""
	if hasWrongOrigin || prefix != strings.TrimSuffix(u.Path, "/") {
		return "", "", wrong
	}
	return origin, prefix, nil
}

// ParseOrigins writes the origins of pages as browsers do. It keeps "*", and a "*." in front of a domain.
func ParseOrigins(texts []string) (all []string, err error) {
	for i, text := range texts {
		if text == "*" {
			return []string{"*"}, nil
		}
		scheme, host, _ := strings.Cut(strings.ToLower(strings.TrimSuffix(text, "/")), "://")
		domain, hasWildcard := strings.CutPrefix(host, "*.")
		if scheme == "" || strings.Contains(scheme, "*") || !plainHost.MatchString(domain) {
			return nil, fmt.Errorf("entry %d isn't an origin such as https://app.example.com, https://*.example.com or http://localhost:5173", i+1)
		}
		origin := cmp.Or(originOf(scheme, domain), scheme+"://"+domain) // Extensions and apps have schemes of their own.
		if hasWildcard {
			origin = strings.Replace(origin, "://", "://*.", 1)
		}
		all = append(all, origin)
	}
	return all, nil
}

// CheckSecure refuses an address from which an issuer's keys could be changed on their way.
func CheckSecure(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.User != nil {
		return errors.New("want a URL without a user, such as https://login.example.com/realms/main")
	}
	isLoopback := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
	if u.Scheme == "https" || (u.Scheme == "http" && isLoopback) {
		return nil
	}
	return errors.New("the addresses of an issuer and its keys must begin with https://, unless they are on loopback")
}

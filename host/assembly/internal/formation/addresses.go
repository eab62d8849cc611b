package formation

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	// maxAddresses bounds the addresses that join stands for, and those that other nodes name.
	maxAddresses = 64
	// lookupWait lets the resolver turn to a second name server.
	lookupWait = 6 * time.Second
	// briefLookup bounds a lookup that a node can do without.
	briefLookup = time.Second
	// interfaceWait bounds the wait for an interface that comes up late in a boot.
	interfaceWait = time.Minute
)

// resolved is what the entries of join stand for at one time.
type resolved struct {
	addresses []netip.AddrPort
	unknown   []string // entries whose name has no address
}

// resolve looks all entries up at once.
func resolve(ctx context.Context, entries []string, wait time.Duration) resolved {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	found := make([][]netip.AddrPort, len(entries))
	var looking sync.WaitGroup
	for i, entry := range entries {
		looking.Go(func() { found[i] = lookUp(ctx, entry) })
	}
	looking.Wait()
	var r resolved
	for i, entry := range entries {
		if len(found[i]) == 0 {
			r.unknown = append(r.unknown, entry)
		}
	}
	all := slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(found...)), netip.AddrPort.Compare))
	r.addresses = all[:min(len(all), maxAddresses)]
	return r
}

func lookUp(ctx context.Context, entry string) (all []netip.AddrPort) {
	host, port := split(entry)
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // the name may resolve next time
	for _, ip := range ips {
		all = append(all, netip.AddrPortFrom(ip.Unmap(), port))
	}
	return all
}

// split takes apart an address that the configuration has checked.
func split(address string) (host string, port uint16) {
	host, digits, _ := net.SplitHostPort(address)
	number, _ := strconv.ParseUint(digits, 10, 16)
	return host, uint16(number)
}

// wildcardPort returns the port of an address that stands for all interfaces.
func wildcardPort(address string) (port uint16, ok bool) {
	host, port := split(address)
	return port, host == "" || net.ParseIP(host).IsUnspecified()
}

// machineAddress picks the address of this machine that other nodes most likely reach: the one that join
// has, or else the one on the way to the other nodes. Loopback serves only if join has nothing else, since
// Debian resolves a machine's own name to it. The result is the zero value if the machine has no address.
func machineAddress(ctx context.Context, join resolved, former []netip.Addr) netip.Addr {
	own := interfaceAddresses()
	remote := slices.DeleteFunc(slices.Clone(join.addresses), func(a netip.AddrPort) bool { return a.Addr().IsLoopback() })
	namesOthers := len(remote) > 0 || len(join.unknown) > 0
	if !namesOthers && (len(join.addresses) > 0 || len(own) == 0) {
		return netip.MustParseAddr("127.0.0.1")
	}
	for _, a := range remote {
		if slices.Contains(own, a.Addr()) {
			return a.Addr()
		}
	}
	for _, to := range remote {
		if from, ok := sourceToward(to); ok {
			return from
		}
	}
	return guessAddress(ctx, own, former)
}

// lacksListedAddress reports whether join has a former address of this machine, and none of its present ones.
func lacksListedAddress(join []string, former, own []netip.Addr) bool {
	isListed := func(a netip.Addr) bool {
		return !a.IsLoopback() && slices.ContainsFunc(join, func(entry string) bool {
			host, _ := split(entry)
			return host == a.String()
		})
	}
	return slices.ContainsFunc(former, isListed) && !slices.ContainsFunc(own, isListed)
}

// guessAddress picks one of the machine's own addresses while join doesn't resolve: one that the node had
// before, or else that of the machine's name, or else the first.
func guessAddress(ctx context.Context, own, former []netip.Addr) netip.Addr {
	var named []netip.Addr
	if name, err := os.Hostname(); err == nil && len(own) > 1 {
		for _, a := range resolve(ctx, []string{net.JoinHostPort(name, "0")}, briefLookup).addresses {
			named = append(named, a.Addr())
		}
	}
	for _, a := range slices.Concat(former, named, own) {
		if slices.Contains(own, a) {
			return a
		}
	}
	return netip.Addr{}
}

// interfaceAddresses lists the addresses that other machines could reach, those of IPv4 first.
func interfaceAddresses() (all []netip.Addr) {
	networks, _ := net.InterfaceAddrs() // after an error only loopback is known
	for _, network := range networks {
		if p, err := netip.ParsePrefix(network.String()); err == nil && p.Addr().IsGlobalUnicast() {
			all = append(all, p.Addr())
		}
	}
	slices.SortStableFunc(all, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	return all
}

// sourceToward asks the routing table from which address this machine would send. It sends nothing.
func sourceToward(to netip.AddrPort) (netip.Addr, bool) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return netip.Addr{}, false
	}
	defer func() { _ = conn.Close() }() // nothing was sent
	from, err := netip.ParseAddrPort(conn.LocalAddr().String())
	return from.Addr(), err == nil
}

package values

import (
	"errors"
	"strings"
	"sync"
	"syscall"
	"time"
)

func isZoneName[T string | []byte](name T) bool {
	if len(name) == 0 || len(name) > 64 {
		return false
	}
	for i := range len(name) {
		c := name[i]
		isLetter := ('A' <= c && c <= 'Z') || ('a' <= c && c <= 'z')
		if !isLetter && !isDigit(c) && strings.IndexByte("_+/-", c) < 0 {
			return false
		}
	}
	return true
}

// maxZones bounds the cache of zones, whose names come from the data. The world has about 600.
const maxZones = 1024

// zones has the results of time.LoadLocation, which reads a file each time.
var zones struct { //nolint:gochecknoglobals // a cache
	mu     sync.RWMutex // guards byName
	byName map[string]*time.Location
}

// location is the named zone, or nil where this machine doesn't know it.
func location(name []byte) *time.Location {
	if len(name) == 0 || string(name) == "Local" {
		return nil
	}
	zones.mu.RLock()
	zone, isKnown := zones.byName[string(name)]
	zones.mu.RUnlock()
	if isKnown {
		return zone
	}
	zone, err := time.LoadLocation(string(name))
	if _, isOfFile := errors.AsType[syscall.Errno](err); !isOfFile { // A lack of descriptors, for one, passes.
		rememberZone(string(name), zone)
	}
	return zone
}

func rememberZone(name string, zone *time.Location) {
	zones.mu.Lock()
	defer zones.mu.Unlock()
	if zones.byName == nil || len(zones.byName) == maxZones {
		zones.byName = map[string]*time.Location{}
	}
	zones.byName[name] = zone
}

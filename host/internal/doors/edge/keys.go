package edge

import (
	"cmp"
	"context"
	"crypto"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
)

const (
	// refreshEvery is the time within which a withdrawn key is noticed.
	refreshEvery = time.Minute
	// fetchPause is the least time between two fetches.
	fetchPause = time.Second
	// fetchTimeout bounds a fetch, and also a request's wait for one.
	fetchTimeout = 4 * time.Second
	// keyLife is how long keys are used while their issuer is away.
	keyLife = 24 * time.Hour
	// maxWaiting is how many requests may wait for a fetch.
	maxWaiting = 512
)

// Published is an issuer's JWKS at one time.
type Published struct {
	Issuer string            `json:"issuer"`
	Source string            `json:"source,omitempty"` // the knob jwt_keys
	At     time.Time         `json:"at"`
	Keys   []json.RawMessage `json:"keys"`
}

type key struct {
	jose.JSONWebKey

	withdrawn atomic.Bool
}

// keySet is the outcome of a fetch. It isn't changed once it's stored.
type keySet struct {
	published Published
	keys      map[string]*key // by id, algorithm and thumbprint
	asked     time.Time       // when the fetch began
	err       error           // of the fetch; the keys are then those of an earlier fetch
	replaced  chan struct{}   // closed after the next fetch
}

// Run keeps the issuer's keys up to date until ctx ends. warn gets the first error of each outage.
func (v *Verifier) Run(ctx context.Context, warn func(error)) {
	for ctx.Err() == nil {
		wasWell := v.keys.Load().err == nil
		if err := v.refresh(ctx); err != nil && wasWell && ctx.Err() == nil {
			warn(err)
		}
		select {
		case <-time.After(fetchPause):
		case <-ctx.Done():
		}
		select {
		case <-v.missed:
		case <-time.After(refreshEvery - fetchPause):
		case <-ctx.Done():
		}
	}
}

// Published returns the keys in use, for the process that takes over.
func (v *Verifier) Published() Published { return v.keys.Load().published }

// Restore takes the keys of the last process, unless they are from another issuer or source. Call it before Run.
func (v *Verifier) Restore(p Published) {
	if p.Issuer == v.cfg.Issuer && p.Source == v.source() {
		v.replace(&keySet{published: p})
	}
}

func (v *Verifier) source() string { return cmp.Or(v.cfg.KeysURL, v.cfg.KeysFile) }

func (v *Verifier) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	asked := time.Now()
	entries, err := v.fetchKeys(ctx, v.cfg)
	next := &keySet{published: Published{Issuer: v.cfg.Issuer, Source: v.source(), At: asked, Keys: entries}, asked: asked, err: err}
	if last := v.Published(); err != nil && time.Since(last.At) < keyLife {
		next.published = last
	}
	v.replace(next)
	return err
}

// replace completes a set and stores it. A key that the set lacks ends the principals that it has signed.
func (v *Verifier) replace(next *keySet) {
	last := v.keys.Load()
	next.keys, next.replaced = signingKeys(next.published.Keys), make(chan struct{})
	for name, k := range last.keys {
		if next.keys[name] == nil {
			k.withdrawn.Store(true)
		} else {
			next.keys[name] = k
		}
	}
	v.keys.Store(next)
	close(last.replaced)
}

// signingKeys skips keys for encryption and keys of unknown types, which issuers list among the others.
func signingKeys(entries []json.RawMessage) map[string]*key {
	all := map[string]*key{}
	for _, entry := range entries {
		k := new(key)
		if k.UnmarshalJSON(entry) != nil || !k.IsPublic() || k.Use == "enc" {
			continue
		}
		if thumbprint, err := k.Thumbprint(crypto.SHA256); err == nil {
			all[k.KeyID+" "+k.Algorithm+" "+string(thumbprint)] = k
		}
	}
	return all
}

// signerOf returns the key that has made a signature, or nil. isKnown says that a key has the signature's id.
func (s *keySet) signerOf(signed *jose.JSONWebSignature) (signer *key, isKnown bool) {
	header := signed.Signatures[0].Header
	for _, k := range s.keys {
		if header.KeyID != "" && header.KeyID != k.KeyID {
			continue
		}
		isKnown = true
		if k.Algorithm != "" && k.Algorithm != header.Algorithm {
			continue
		}
		if _, err := signed.Verify(k.Key); err == nil {
			return k, true
		}
	}
	return nil, isKnown
}

// findSigner asks the issuer again before it refuses a signature, so that a new key works at once.
func (v *Verifier) findSigner(ctx context.Context, signed *jose.JSONWebSignature) (*key, error) {
	arrived := time.Now()
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	for {
		set := v.keys.Load()
		signer, isKnown := set.signerOf(signed)
		isFresh := !set.asked.Before(arrived)
		switch {
		case signer != nil:
			return signer, nil
		case !isFresh && v.awaitFetch(ctx, set):
		case isKnown:
			return nil, v.refusal("has a wrong signature")
		case isFresh && set.err == nil:
			return nil, v.refusal("is signed by a key that its issuer doesn't list")
		default:
			return nil, v.unreachable()
		}
	}
}

// awaitFetch asks for a fetch, and reports whether a set has been replaced in time.
func (v *Verifier) awaitFetch(ctx context.Context, set *keySet) bool {
	defer v.waiting.Add(-1)
	if v.waiting.Add(1) > maxWaiting {
		return false
	}
	select {
	case v.missed <- struct{}{}:
	default:
	}
	select {
	case <-set.replaced:
		return true
	case <-ctx.Done():
		return false
	}
}

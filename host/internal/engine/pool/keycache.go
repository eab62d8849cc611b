package pool

import (
	"maps"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/callkeys"
	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
)

// No worker reports its keyed resources. The pool mirrors each worker's cache from the calls that it grants, and learns from
// their durations how long loads and runs take. The pool's mutex guards all of that.

const (
	// guessedLoad stands for the time of a load until the first has ended.
	guessedLoad = 250 * time.Millisecond
	// maxShownKeys is how many keys of one resource the status of a worker has.
	maxShownKeys = 32
)

// keyCaches is what a pool knows about keyed resources.
type keyCaches struct {
	copies  map[callkeys.ID][]*cachedKey // on the workers in service
	runs    map[string]*recentMedian     // by tool: calls that have waited for no load
	loads   map[string]*loadTime         // by resource
	waiting int                          // queued calls that choose their worker by a key
}

// workerCache mirrors the caches of one worker.
type workerCache struct {
	byResource map[string]*fairqueue.Fifo[*cachedKey] // the latest used first
	awaitedBy  fairqueue.Fifo[*keyedCall]             // calls that pass other workers over for this one
	backlog    time.Duration                          // how long those calls will run
}

// cachedKey is one object in one worker.
type cachedKey struct {
	callkeys.Key

	member   *Member
	place    fairqueue.Link[*cachedKey]
	users    int
	isLoaded bool // a call that used it has succeeded
	usedAt   time.Time
	crowded  time.Duration // how long its calls have lately run in a crowd, while another worker was idle
}

// keyUse is what a grant notes in a pool with keyed resources.
type keyUse struct {
	since     time.Time
	expected  time.Duration
	keys      []*cachedKey
	loads     []string // the resources that the call has to load
	isWarm    bool     // it waits for no load, not even for another call's
	isCrowded bool     // it has waited for its worker or shares it, while another worker was idle
	hasFailed bool     // set before Release
}

// recentMedian is the median of the latest durations. A mean would follow a load that the pool doesn't know of, as after a ttl.
type recentMedian struct {
	latest [7]time.Duration
	count  int
	value  time.Duration
}

func (m *recentMedian) add(d time.Duration) {
	m.latest[m.count%len(m.latest)] = d
	m.count++
	all := m.latest
	known := all[:min(m.count, len(all))]
	slices.Sort(known)
	m.value = known[(len(known)-1)/2]
}

// loadTime is how much longer a call takes if it loads a resource.
type loadTime struct {
	cold recentMedian
	warm *recentMedian // of the tool that has loaded it last
}

func newKeyCaches() *keyCaches {
	return &keyCaches{copies: map[callkeys.ID][]*cachedKey{}, runs: map[string]*recentMedian{}, loads: map[string]*loadTime{}}
}

func (c *keyCaches) loadTime(resource string) time.Duration {
	if l := c.loads[resource]; l != nil {
		return max(l.cold.value-l.warm.value, 0)
	}
	return guessedLoad
}

// runTime is zero for a tool that hasn't run yet.
func (c *keyCaches) runTime(tool string) time.Duration {
	if m := c.runs[tool]; m != nil {
		return m.value
	}
	return 0
}

// find returns nil if m hasn't the key.
func (c *keyCaches) find(m *Member, id callkeys.ID) *cachedKey {
	for _, k := range c.copies[id] {
		if k.member == m {
			return k
		}
	}
	return nil
}

// beginUse notes that a call was granted m.
func (c *keyCaches) beginUse(m *Member, t *Ticket) *keyUse {
	u := &keyUse{since: time.Now(), expected: c.runTime(t.tool), isWarm: true}
	if t.keyed == nil || m.gone() {
		return u
	}
	idle := m.pool.idle.Head
	u.isCrowded = (t.keyed.hasWaited || m.busy > 1) && idle != nil && idle.Value != m
	for _, key := range t.keyed.keys {
		k := c.find(m, key.ID)
		if k == nil {
			k = c.add(m, key)
			u.loads = append(u.loads, key.Resource)
			u.expected += c.loadTime(key.Resource)
		}
		k.users++
		k.touch(u.since)
		u.keys = append(u.keys, k)
		u.isWarm = u.isWarm && k.isLoaded
	}
	return u
}

func (c *keyCaches) add(m *Member, key callkeys.Key) *cachedKey {
	if m.cache == nil {
		m.cache = &workerCache{byResource: map[string]*fairqueue.Fifo[*cachedKey]{}}
	}
	if m.cache.byResource[key.Resource] == nil {
		m.cache.byResource[key.Resource] = &fairqueue.Fifo[*cachedKey]{}
	}
	k := &cachedKey{Key: key, member: m}
	k.place.Value = k
	c.copies[key.ID] = append(c.copies[key.ID], k)
	return k
}

// crowdedShare says that a key spreads only while its calls run in a crowd for more than one part in so many of the time.
const crowdedShare = 8

func (k *cachedKey) touch(now time.Time) {
	k.crowded = max(k.crowded-now.Sub(k.usedAt)/crowdedShare, 0)
	k.usedAt = now
	k.place.Leave()
	k.member.cache.byResource[k.Resource].PushFront(&k.place)
}

// endUse notes the end of a grant. Only a call that has succeeded shows that its keys are loaded.
func (c *keyCaches) endUse(g *Grant) {
	u := g.use
	if g.took > 0 && !u.hasFailed {
		c.learn(g)
	}
	for _, k := range u.keys {
		k.users--
		if u.isCrowded && u.isWarm {
			k.crowded += g.took
		}
		if g.took > 0 && !u.hasFailed {
			k.isLoaded = true
		}
		switch {
		case !k.place.Listed(): // Its worker is out of service.
		case k.isLoaded:
			c.trim(k.member.cache.byResource[k.Resource], k.Keep)
		case k.users == 0:
			c.remove(k)
		}
	}
}

func (c *keyCaches) learn(g *Grant) {
	tool := g.ticket.tool
	if c.runs[tool] == nil {
		if g.Pool().Tools().Find(tool) == nil { // An adapter may take any name.
			return
		}
		c.runs[tool] = &recentMedian{}
	}
	if g.use.isWarm {
		c.runs[tool].add(g.took)
	}
	for _, resource := range g.use.loads {
		if c.loads[resource] == nil {
			c.loads[resource] = &loadTime{}
		}
		c.loads[resource].cold.add(g.took)
		c.loads[resource].warm = c.runs[tool]
	}
}

// trim evicts as a worker does: the key that was used longest ago, but none that is in use.
func (c *keyCaches) trim(cache *fairqueue.Fifo[*cachedKey], keep int) {
	for l := cache.Tail; l != nil && cache.Len() > keep; {
		k := l.Value
		l = l.Prev()
		if k.users == 0 {
			c.remove(k)
		}
	}
}

func (c *keyCaches) remove(k *cachedKey) {
	k.place.Leave()
	c.copies[k.ID] = slices.DeleteFunc(c.copies[k.ID], func(other *cachedKey) bool { return other == k })
	if len(c.copies[k.ID]) == 0 {
		delete(c.copies, k.ID)
	}
}

// forgetKeys forgets the keys of a worker that leaves service, and lets the calls that wait for them take other workers.
func (p *Pool) forgetKeys(m *Member, out *replies) {
	if m.cache == nil {
		return
	}
	for _, cache := range m.cache.byResource {
		for cache.Head != nil {
			p.keys.remove(cache.Head.Value)
		}
	}
	for m.cache.awaitedBy.Head != nil {
		p.stopAwaiting(m.cache.awaitedBy.Head.Value, out)
	}
}

// keyLabels names the worker's keys, by resource and the latest used first.
func (m *Member) keyLabels() (labels []string) {
	if m.cache == nil {
		return nil
	}
	for _, resource := range slices.Sorted(maps.Keys(m.cache.byResource)) {
		l := m.cache.byResource[resource].Head
		for shown := 0; l != nil && shown < maxShownKeys; shown++ {
			labels = append(labels, l.Value.Label())
			l = l.Next()
		}
	}
	return labels
}

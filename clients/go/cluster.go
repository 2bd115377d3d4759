package nokv

import (
	"context"
	"hash/maphash"
	"sort"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	pb "nokv/internal/txnpb"
)

const (
	dialsMax          = 3
	redialPause       = 200 * time.Millisecond
	redialLeaderPause = 5 * time.Second
	hintsMax          = 16_384
)

// cluster knows the stores, which are connected, and which one leads a key.
type cluster struct {
	ctx       context.Context
	close     context.CancelFunc
	options   []grpc.DialOption
	seeds     []string
	discovers bool
	writeIDs  chan writeID
	fetching  sync.Mutex // Held by the caller that refills writeIDs.
	time      clusterTime

	mu     sync.Mutex
	id     string
	others map[string]bool // The advertised addresses, without the seeds.
	links  map[string]*link
	usual  *link  // For calls without a hint.
	hints  []hint // Sorted, without overlaps.
}

type hint struct {
	Range
	address string
}

// random differs between processes, unlike math/rand before Go 1.20.
func random() uint64 { return new(maphash.Hash).Sum64() }

// pick returns a link for a call that began at since. ErrUnavailable if none is ready yet.
func (c *cluster) pick(key string, avoid *link, since time.Time) (*link, *Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, newError(ErrClosed, "the database is closed")
	}
	if i := c.firstHintAbove(key); i < len(c.hints) && c.hints[i].contains(key) {
		if l := c.links[c.hints[i].address]; !l.isReady() {
			c.dial(c.hints[i].address, redialLeaderPause)
		} else if l != avoid {
			return l, nil
		}
	}
	if avoid == nil && c.usual.isReady() {
		return c.usual, nil
	}
	for _, l := range c.links { // The order is random.
		if l.isReady() && l != avoid {
			c.usual = l
			return l, nil
		}
	}
	defer c.dialSome()
	if avoid.isReady() {
		return avoid, nil
	}
	return nil, c.failure(since)
}

// failure tells why no link is ready. It is final if all of the caller's addresses have refused.
func (c *cluster) failure(since time.Time) *Error {
	var refusals []*Error
	for _, address := range c.seeds {
		end := c.ending(address)
		if end != nil && end.at.After(since) && end.failure.Kind != ErrUnavailable {
			refusals = append(refusals, end.failure.wrap(end.failure.Kind, address))
		}
	}
	if len(refusals) == len(c.seeds) {
		return refusals[0]
	}
	var causes []string
	for address := range c.links {
		if end := c.ending(address); end != nil {
			causes = append(causes, address+": "+end.failure.Message)
		}
	}
	return &Error{Kind: ErrUnavailable, Message: strings.Join(causes, "; ")}
}

// ending returns nil while the address has a link. A new address has ended long ago.
func (c *cluster) ending(address string) *ending {
	if l := c.links[address]; l != nil {
		return l.ending.Load()
	}
	return &ending{}
}

// dialSome tries the caller's addresses, and the others that were not tried for the longest time.
func (c *cluster) dialSome() {
	for _, address := range c.seeds {
		c.dial(address, redialPause)
	}
	var idle []string
	for address := range c.others {
		if c.ending(address) != nil {
			idle = append(idle, address)
		}
	}
	sort.Slice(idle, func(i, j int) bool { return c.ending(idle[i]).at.Before(c.ending(idle[j]).at) })
	for i := 0; i < len(idle) && i+len(c.others)-len(idle) < dialsMax; i++ {
		c.dial(idle[i], redialPause)
	}
}

func (c *cluster) dial(address string, pause time.Duration) {
	if end := c.ending(address); end == nil || time.Since(end.at) < pause {
		return
	}
	for other := range c.links {
		if end := c.ending(other); end != nil && time.Since(end.at) > time.Minute {
			delete(c.links, other)
		}
	}
	c.links[address] = newLink(c, address)
}

// admit checks a store: from here, an advertised address may lead to another cluster.
func (c *cluster) admit(description *pb.GetClusterResponse) *Error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.id != "" && c.id != description.ClusterId {
		return newError(ErrUnsupported, "the store belongs to another cluster than before; connect again")
	}
	c.id, c.others = description.ClusterId, map[string]bool{}
	for _, store := range description.Stores {
		if c.discovers {
			c.others[store.Address] = true
		}
	}
	for _, address := range c.seeds {
		delete(c.others, address)
	}
	return nil
}

func (c *cluster) learn(leader *pb.Leader) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.hints) >= hintsMax {
		c.hints = nil
	}
	h := hint{Range{string(leader.StartKey), string(leader.EndKey)}.behind(""), leader.Address}
	from := c.firstHintAbove(h.Start)
	to := sort.Search(len(c.hints), func(i int) bool { return c.hints[i].Start >= h.End })
	if c.discovers && (from >= to || c.hints[from] != h) {
		c.hints = append(append(c.hints[:from:from], h), c.hints[to:]...)
	}
}

func (c *cluster) firstHintAbove(key string) int {
	return sort.Search(len(c.hints), func(i int) bool { return c.hints[i].End > key })
}

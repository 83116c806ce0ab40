package kafkabus

// This file chooses the brokers that are asked for metadata. A broker that has lost its controller still responds, with
// outdated metadata. Successive requests therefore go to different brokers, and the healthy ones do not list it.

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/segmentio/kafka-go/protocol"
)

const (
	// turnsMax is the number of brokers that take turns. Each of them costs a connection.
	turnsMax = 3
	// askedMax limits the learned brokers that one request tries before the configured addresses.
	askedMax = 5
	// avoidFor is how long a broker that has not responded is asked last.
	avoidFor = 30 * time.Second
)

// roster has the addresses of the brokers. It is safe for concurrent use.
type roster struct {
	seed       maphash.Seed // gives each bus its own order, which spreads the load
	configured []string
	created    time.Time

	mu      sync.Mutex
	learned []string // from the last metadata response
	turn    int
	failed  map[string]time.Time // only for configured and learned addresses
}

func newRoster(b *Bus) *roster {
	r := &roster{seed: b.seed, created: time.Now(), failed: map[string]time.Time{}}
	r.configured = r.shuffle(b.o.Brokers)
	return r
}

func (r *roster) shuffle(addresses []string) []string {
	return slices.SortedFunc(slices.Values(addresses), func(a, b string) int {
		return cmp.Compare(maphash.String(r.seed, a), maphash.String(r.seed, b))
	})
}

// learn replaces the learned addresses, and returns those that are no longer listed.
func (r *roster) learn(addresses []string) []string {
	if len(addresses) == 0 { // the broker is starting
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	gone := slices.DeleteFunc(r.learned, func(address string) bool { return slices.Contains(addresses, address) })
	r.learned = r.shuffle(addresses)
	for address := range r.failed {
		if !slices.Contains(r.learned, address) && !slices.Contains(r.configured, address) {
			delete(r.failed, address)
		}
	}
	return gone
}

func (r *roster) noteResult(address string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		delete(r.failed, address)
	} else {
		r.failed[address] = time.Now()
	}
}

// list returns the addresses that a request may try, in alphabetical order, and all learned ones.
func (r *roster) list() ([]string, []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.Concat(r.configured, r.learned[:min(len(r.learned), askedMax)])
	slices.Sort(all)
	return slices.Compact(all), slices.Clone(r.learned)
}

// nextOrder returns the addresses in the order in which the next request tries them.
func (r *roster) nextOrder() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var first, last []string
	add := func(address string) {
		switch at, failed := r.failed[address]; {
		case slices.Contains(first, address), slices.Contains(last, address):
		case failed && time.Since(at) < avoidFor:
			last = append(last, address)
		default:
			first = append(first, address)
		}
	}
	for _, address := range r.learned[:min(len(r.learned), askedMax)] {
		add(address)
	}
	if n := min(len(first), turnsMax); n > 0 {
		r.turn = (r.turn + 1) % n
		first = slices.Concat(first[r.turn:n], first[:r.turn], first[n:])
	}
	for _, address := range r.configured {
		add(address)
	}
	return append(first, last...)
}

// mayBeResolving reports whether a new bus may still be waiting for its first name lookup.
func (r *roster) mayBeResolving() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.learned) == 0 && time.Since(r.created) < dialMax &&
		slices.ContainsFunc(r.configured, func(address string) bool {
			host, _, _ := net.SplitHostPort(address)
			return net.ParseIP(host) == nil
		})
}

// askAny sends a request that any broker can answer and that is safe to repeat. It tries one broker after another. A
// new bus also waits for a slow name lookup, because a command asks only once.
func (t *transport) askAny(ctx context.Context, request protocol.Message) (protocol.Message, error) {
	for {
		var err, rejection error
		slow := false
		for _, address := range t.roster.nextOrder() {
			var response protocol.Message
			if response, err = t.ask(ctx, address, request); ctx.Err() != nil {
				return response, err
			}
			if t.roster.noteResult(address, err); err == nil {
				return response, nil
			}
			slow = slow || errors.Is(err, errSlowDial)
			if isRejection(err) { // A dead broker must not hide it.
				rejection = err
			}
		}
		if rejection != nil || !slow || !t.roster.mayBeResolving() {
			return nil, cmp.Or(rejection, err)
		}
	}
}

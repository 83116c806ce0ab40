package kafkabus

// This file tests the login on new connections, and paces the logins with a rejected password.

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"gongji/internal/loginpace"
)

// gatesMax limits the brokers whose rejections are remembered, and those that are tried together.
const gatesMax = 256

// scramPauseMax is short, because the brokers verify SCRAM themselves and lock no account. Behind PLAIN may be LDAP.
const scramPauseMax = 30 * time.Second

// loginGates has a gate for each broker, so that one faulty broker does not block the others.
type loginGates struct {
	mu      sync.Mutex
	version string // of the password file
	gates   map[string]*loginpace.Gate
}

// find returns a broker's gate. Writing the password file opens all gates.
func (l *loginGates) find(address string, login Login) *loginpace.Gate {
	version := ""
	if info, err := os.Stat(login.PasswordFile); err == nil {
		text, _ := readSecret(login.PasswordFile) // The login reports a file that cannot be read.
		version = fmt.Sprint(info.ModTime(), sha256.Sum256(text))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.gates == nil || version != l.version || len(l.gates) > gatesMax {
		l.version, l.gates = version, map[string]*loginpace.Gate{}
	}
	if l.gates[address] == nil {
		l.gates[address] = new(loginpace.Gate)
		if login.Mechanism != MechanismPlain {
			l.gates[address].Max = scramPauseMax
		}
	}
	return l.gates[address]
}

// isRejection reports whether a broker has rejected a login.
func isRejection(err error) bool {
	const denied = TroublePassword
	if trouble, ok := errors.AsType[*Trouble](err); ok {
		return trouble.Kind == denied
	}
	return err != nil && troubleKindOf(err) == denied
}

// Attempt is the result of one new connection to a broker.
type Attempt struct {
	Address string
	Live    bool      // The cluster lists this broker as running, so it may lead a topic.
	Trouble *Trouble  // nil if the broker has accepted the connection and its login
	Expires time.Time // when the broker's certificate expires; zero without TLS, and after a failure
}

// ListTroubles returns the troubles of the failed attempts.
func ListTroubles(attempts []Attempt) Troubles {
	var troubles Troubles
	for _, a := range attempts {
		if a.Trouble != nil {
			troubles = append(troubles, a.Trouble)
		}
	}
	return troubles
}

// TryLogins opens and closes a connection to each configured broker, and to at most five that those have named. Open
// connections prove nothing, because they outlive a changed password, certificate or address.
func (b *Bus) TryLogins(ctx context.Context) []Attempt {
	addresses, live := b.transport.roster.list()
	return b.tryLogins(ctx, addresses, live)
}

// TryLiveBrokers is TryLogins for every broker in the metadata that Look has read. Look itself needs only one broker,
// so it misses an advertised address that this machine cannot reach.
func (b *Bus) TryLiveBrokers(ctx context.Context) []Attempt {
	_, live := b.transport.roster.list()
	slices.Sort(live)
	return b.tryLogins(ctx, live[:min(len(live), gatesMax)], live)
}

func (b *Bus) tryLogins(ctx context.Context, addresses, live []string) []Attempt {
	attempts := make([]Attempt, len(addresses))
	var trying sync.WaitGroup
	for i, address := range addresses {
		trying.Go(func() {
			a := &attempts[i]
			expires, err := b.tryLogin(ctx, address)
			if a.Address, a.Live, a.Expires = address, slices.Contains(live, address), expires; err == nil {
				return
			}
			a.Trouble = &Trouble{Kind: TroubleBroker, Names: []string{address}, Cause: err}
			if known, ok := errors.AsType[*Trouble](b.troubleOf("", err)); ok {
				a.Trouble.Kind, a.Trouble.Cause = known.Kind, known.Cause
			}
		})
	}
	trying.Wait()
	return attempts
}

func (b *Bus) tryLogin(ctx context.Context, address string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, dialMax)
	defer cancel()
	raw, err := b.o.Dial(ctx, "tcp", address)
	if err != nil {
		return time.Time{}, err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	defer stop()
	conn, err := b.setUp(ctx, raw, address, &b.trials)
	if err != nil {
		return time.Time{}, err
	}
	_ = conn.Close() // It has done its job.
	return conn.certified, nil
}

// HasFailedWithin reports whether an attempt to publish or to fetch has failed recently.
func (b *Bus) HasFailedWithin(d time.Duration) bool {
	at := b.failedAt.Load()
	return at != nil && time.Since(*at) < d
}

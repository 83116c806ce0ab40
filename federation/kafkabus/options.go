package kafkabus

// This file has the options of a Bus, and checks them.

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"slices"
	"time"

	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"

	"gongji/federation"
)

// ErrOptions: options that no bus can be made of.
var ErrOptions = errors.New("kafkabus: invalid options")

// DialFunc opens a connection to address (host:port).
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// Options of a Bus. Zero durations and sizes take the defaults, which fit a broker some tens of milliseconds away.
type Options struct {
	// Brokers are the addresses (host:port) to start from; the others are learned from them. At least one.
	Brokers []string
	// Dial replaces TCP, for a virtual network in simulations. Nil: TCP.
	Dial DialFunc
	// TLS, if not nil, is spoken to every broker. An empty ServerName becomes the broker's host.
	TLS *tls.Config
	// TLSFiles is TLS by files that may change meanwhile; instead of TLS.
	TLSFiles TLSFiles
	// SASL, if not nil, authenticates every connection; see Plain.
	SASL sasl.Mechanism
	// Login is a user whose password stands in a file that may change meanwhile; instead of SASL.
	Login Login
	// Self is the region that uses the bus: Ready and Look then tell which rights are missing. Empty: they don't.
	Self federation.Region
	// ClientID names this program in the brokers' logs and quotas. Default "gongji".
	ClientID string
	// CreateTopics makes a lane's topic when it is missing, with the settings of topicConfig. For a testnet:
	// elsewhere the operator of the brokers makes topics, with their ACLs.
	CreateTopics bool
	// Replication is the replication factor of topics that are made. Default 1.
	Replication int

	// DialTimeout is how long a request waits for a connection to open, without TLS and the login. The attempt continues
	// for up to 12 s, so that later requests can use it after a slow name lookup. Default 1 s.
	DialTimeout time.Duration
	// RequestTimeout limits one attempt of one request. It is extended by up to 10 s while the brokers respond slowly.
	// Default 2 s.
	RequestTimeout time.Duration
	// AckTimeout is how long the broker is told to wait for the in-sync replicas, and an attempt to publish for the
	// broker. Default 15 s: longer than Kafka takes to drop a replica that is gone (broker.session.timeout.ms, 9 s), half
	// of what it takes for one that lags (replica.lag.time.max.ms, 30 s). At most a minute.
	AckTimeout time.Duration
	// PublishTimeout is how long a Publish begins new attempts. Default 10 s.
	PublishTimeout time.Duration
	// FetchWait is how long a Fetch waits at the broker when there is nothing. The default and maximum is 1 s.
	FetchWait time.Duration
	// FetchBytes bounds one batch; at least one record comes, whatever its size. Default 2 MiB.
	FetchBytes int

	// Logger takes what operators should see: a lane that fails, and that works again. Nil: nothing is logged.
	Logger *slog.Logger
}

// Plain is SASL PLAIN, to be used under TLS only.
func Plain(user, password string) sasl.Mechanism {
	return plain.Mechanism{Username: user, Password: password}
}

func (o Options) withDefaults() (Options, error) {
	if len(o.Brokers) == 0 {
		return o, fmt.Errorf("%w: no brokers", ErrOptions)
	}
	for _, b := range o.Brokers {
		if _, _, err := net.SplitHostPort(b); err != nil {
			return o, fmt.Errorf("%w: broker %q: %w", ErrOptions, b, err)
		}
	}
	if o.FetchWait > time.Second || o.FetchBytes < 0 || o.FetchBytes > math.MaxInt32 || o.Replication < 0 ||
		o.AckTimeout < 0 || o.AckTimeout > time.Minute {
		return o, fmt.Errorf("%w: fetch wait, fetch bytes, replication or ack timeout out of range", ErrOptions)
	}
	if err := o.checkAccess(); err != nil {
		return o, err
	}
	if o.Dial == nil {
		o.Dial = (&net.Dialer{Timeout: max(o.DialTimeout, dialMax)}).DialContext
	}
	o.ClientID = cmp.Or(o.ClientID, "gongji")
	o.Replication = cmp.Or(o.Replication, 1)
	o.DialTimeout = cmp.Or(o.DialTimeout, time.Second)
	o.RequestTimeout = cmp.Or(o.RequestTimeout, 2*time.Second)
	o.AckTimeout = cmp.Or(o.AckTimeout, 15*time.Second)
	o.PublishTimeout = cmp.Or(o.PublishTimeout, 10*time.Second)
	o.FetchWait = cmp.Or(o.FetchWait, time.Second)
	o.FetchBytes = cmp.Or(o.FetchBytes, 2<<20)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o, nil
}

func (o Options) checkAccess() error {
	switch l := o.Login; {
	case o.TLS != nil && o.TLSFiles != (TLSFiles{}), o.SASL != nil && l != (Login{}):
		return fmt.Errorf("%w: TLS or the login is configured twice", ErrOptions)
	case (o.TLSFiles.CertFile == "") != (o.TLSFiles.KeyFile == ""):
		return fmt.Errorf("%w: a certificate and its key must be configured together", ErrOptions)
	case l == (Login{}):
		return nil
	case l.User == "" || l.PasswordFile == "" || !slices.Contains(Mechanisms(), l.Mechanism):
		return fmt.Errorf("%w: a login needs a user, a password file and one of %v", ErrOptions, Mechanisms())
	}
	return nil
}

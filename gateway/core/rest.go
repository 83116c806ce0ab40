package core

// This file opens core systems that are called over HTTP.

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/adapters/rest"
	"gongji/crypto/sm/emm"
	"gongji/gateway/config"
	"gongji/gateway/internal/support/textfile"
)

// openREST opens a core system that implements the HTTP contract.
func openREST(ctx context.Context, c config.Adapter, d Deps) (adapters.Core, io.Closer, error) {
	client, err := newClient(c.REST, d) //nolint:contextcheck // its breaker outlives this call
	if err != nil {
		return nil, nil, err
	}
	if c.REST.NativeHolds {
		return rest.NewCore(client, adapters.Capabilities{
			NativeHolds: true, RemembersRefusals: c.REST.RemembersRefusals, ReleaseIsFinal: c.REST.ReleaseIsFinal,
			Premiums: c.REST.Premiums,
		}), client, nil
	}
	opened, holds, err := openDatabase(ctx, c, d, rest.NewAccounts(client))
	if err != nil {
		return nil, nil, errors.Join(err, client.Close())
	}
	return opened, closerPair{holds, client}, nil
}

// closerPair closes the holds first, because they call the client.
type closerPair [2]io.Closer

func (b closerPair) Close() error { return errors.Join(b[0].Close(), b[1].Close()) }

// newClient reads all files that the configuration names once, so that mistakes are reported at the start.
func newClient(c config.REST, d Deps) (*rest.Client, error) {
	files := cmp.Or(d.Files, &textfile.Watch{Clock: time.Now, Logger: d.Logger})
	secure, err := textfile.NewCache(files, "adapter.rest", func() (*tls.Config, error) {
		read, failed := readTLS(c)
		d.watchTLS(c.URL, read)
		return read, failed
	}, c.CAFile, c.CertFile, c.KeyFile)
	if err != nil {
		return nil, err
	}
	o := rest.Options{
		URL: c.URL, AttemptTimeout: c.Timeout, AttemptsMax: c.Attempts, ConnectionsMax: c.Connections, Logger: d.Logger,
		TLS: func() (*tls.Config, error) { return secure.Latest(), nil },
	}
	if path := c.Sign.SecretFile; c.Sign.Dialect != "" {
		const setting = "adapter.rest.sign.secret_file"
		secret, failed := textfile.NewCache(files, setting, func() (string, error) { return readSecret(setting, path) }, path)
		if failed != nil {
			return nil, failed
		}
		o.Sign = newSigner(c.Sign, func() (string, error) { return secret.Latest(), nil }, time.Now)
	}
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "gongji_core_call_seconds",
		Help: "Duration of calls to the core system, including retries. The outcome is done, refused, unavailable (the " +
			"call had no effect) or unknown. Only with the HTTP adapter.",
		Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
	}, []string{"call", "outcome"})
	if err := d.Registerer.Register(seconds); err != nil {
		return nil, fmt.Errorf("core: %w", err)
	}
	declareCalls(seconds)
	o.Observe = func(seen rest.Observation) {
		seconds.WithLabelValues(seen.Call, seen.Outcome).Observe(seen.Took.Seconds())
	}
	return rest.NewClient(o)
}

func newSigner(c config.Sign, secret rest.Secret, clock func() time.Time) rest.Signer {
	switch c.Dialect {
	case config.SignTIF:
		return rest.SignTIF(c.ID, secret, clock)
	case config.SignCA:
		suite := emm.New()
		mac := func(key, message []byte) []byte {
			sum := suite.MAC(key, message)
			return sum[:]
		}
		return rest.SignCA(c.ID, secret, mac, clock)
	}
	return rest.SignKey(secret)
}

func readTLS(c config.REST) (*tls.Config, error) {
	out := &tls.Config{ServerName: c.ServerName, MinVersion: tls.VersionTLS12}
	if c.CAFile != "" {
		var err error
		if out.RootCAs, err = textfile.ReadCertPool(c.CAFile); err != nil {
			return nil, fmt.Errorf("core: adapter.rest.ca_file: %w", err)
		}
	}
	if c.CertFile != "" {
		pair, err := textfile.ReadKeyPair(c.CertFile, c.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("core: adapter.rest.cert_file and key_file: %w", err)
		}
		out.Certificates = []tls.Certificate{pair}
	}
	return out, nil
}

package rest

// This file opens TLS connections with the certificate files as they are at that moment, so that
// new certificates need no restart.

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// limitDial gives a dial its own deadline. net/http lets a dial outlive its request, and it counts against
// MaxConnsPerHost until it ends.
func limitDial(dial dialFunc, limit time.Duration) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return dial(ctx, network, addr)
	}
}

// dialTLS makes each connection with the TLS files as they are then.
func dialTLS(dial dialFunc, configure func() (*tls.Config, error)) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		config, err := configure()
		if err != nil {
			return nil, err
		}
		if config.ServerName == "" {
			host, _, splitErr := net.SplitHostPort(addr)
			if splitErr != nil {
				return nil, splitErr
			}
			config = config.Clone()
			config.ServerName = host
		}
		plain, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		secured := tls.Client(plain, config)
		if err = secured.HandshakeContext(ctx); err != nil {
			return nil, errors.Join(err, plain.Close())
		}
		return secured, nil
	}
}

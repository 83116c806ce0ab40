package postgres

// This file splits a connection string into its servers, and notices when it or a file that it names has changed.

import (
	"bytes"
	"context"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"gongji/adapters/internal/sqlcore"
	"gongji/internal/loginpace"
)

// serverSource implements sqlcore.Options.ReadServers.
type serverSource struct {
	o        Options
	accounts *accounts
	last     *pgxpool.Config
	wasRead  bool
}

func (s *serverSource) read() ([]sqlcore.Server, error) {
	text := s.o.Connection
	if s.wasRead && s.o.ReadConnection != nil {
		var err error
		if text, err = s.o.ReadConnection(); err != nil {
			return nil, err
		}
	}
	s.wasRead = true
	cfg, err := parseConnection(text)
	if err != nil || s.last != nil && isSameLogin(s.last.ConnConfig, cfg.ConnConfig) {
		return nil, err
	}
	s.last = cfg
	var servers []sqlcore.Server
	for _, route := range listRoutes(cfg.ConnConfig) {
		address := addressOf(route)
		if route.TLSConfig != nil && s.o.WatchTLS != nil {
			s.o.WatchTLS(address, route.TLSConfig)
		}
		if !slices.ContainsFunc(servers, func(known sqlcore.Server) bool { return known.Address == address }) {
			logins := new(loginpace.Gate)
			open := func(watching bool) (sqlcore.Database, error) {
				return s.openPool(paceLogins(cfg.Copy(), logins), address, watching)
			}
			servers = append(servers, sqlcore.Server{Address: address, Logins: logins, Open: open})
		}
	}
	return servers, nil
}

// paceLogins makes a pool's connections pass a gate. During a pause, they fail with the server's last rejection.
func paceLogins(cfg *pgxpool.Config, logins *loginpace.Gate) *pgxpool.Config {
	c := cfg.ConnConfig
	onError := c.OnPgError
	cfg.BeforeConnect = func(ctx context.Context, own *pgx.ConnConfig) error {
		deadline := time.Now().Add(own.ConnectTimeout) // The wait and the login share this limit.
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		leave, err := logins.Enter(ctx)
		own.Tracer, own.ConnectTimeout = loginTracer{logins, leave}, max(time.Until(deadline), time.Millisecond)
		return err
	}
	c.OnPgError = func(conn *pgconn.PgConn, e *pgconn.PgError) bool {
		if isRejectedLogin(e) && conn.PID() == 0 { // Only a session that has logged in has a process ID.
			logins.Reject(e)
		}
		return onError(conn, e)
	}
	return cfg
}

// loginTracer reports the end of a login. The library has no other hook that also runs after a failure.
type loginTracer struct {
	logins *loginpace.Gate
	leave  func()
}

func (l loginTracer) TraceConnectEnd(_ context.Context, end pgx.TraceConnectEndData) {
	if end.Err == nil || errors.Is(end.Err, sqlcore.ErrReadOnly) {
		l.logins.Accept()
	}
	l.leave()
}

func (loginTracer) TraceConnectStart(ctx context.Context, _ pgx.TraceConnectStartData) context.Context {
	return ctx
}

func (loginTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (loginTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// listRoutes returns the ways to connect. A server has two if TLS is optional.
func listRoutes(c *pgx.ConnConfig) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
}

func addressOf(route *pgconn.FallbackConfig) string {
	_, address := pgconn.NetworkAddress(route.Host, route.Port)
	return address
}

func isSameLogin(a, b *pgx.ConnConfig) bool {
	return a.ConnString() == b.ConnString() && a.User == b.User &&
		subtle.ConstantTimeCompare([]byte(a.Password), []byte(b.Password)) == 1 &&
		slices.EqualFunc(listRoutes(a), listRoutes(b), func(x, y *pgconn.FallbackConfig) bool {
			return addressOf(x) == addressOf(y) && isSameTLS(x.TLSConfig, y.TLSConfig)
		})
}

func isSameTLS(a, b *tls.Config) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.RootCAs.Equal(b.RootCAs) && slices.EqualFunc(a.Certificates, b.Certificates, func(x, y tls.Certificate) bool {
		return slices.EqualFunc(x.Certificate, y.Certificate, bytes.Equal)
	})
}

func (s *serverSource) openPool(cfg *pgxpool.Config, address string, watching bool) (sqlcore.Database, error) {
	c := cfg.ConnConfig
	routes := slices.DeleteFunc(listRoutes(c), func(r *pgconn.FallbackConfig) bool { return addressOf(r) != address })
	c.Host, c.Port, c.TLSConfig, c.Fallbacks = routes[0].Host, routes[0].Port, routes[0].TLSConfig, routes[1:]
	db := &database{
		o: s.o, accounts: s.accounts, gbk: isGBK(c.RuntimeParams["client_encoding"]),
		prepares: c.DefaultQueryExecMode == pgx.QueryExecModeCacheStatement,
	}
	if configurePool(cfg, s.o); watching {
		cfg.MaxConns, cfg.MinConns, cfg.MinIdleConns, c.ValidateConnect = 1, 0, 0, nil
	}
	var err error
	if db.pool, err = pgxpool.NewWithConfig(context.Background(), cfg); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSetup, err)
	}
	return db, nil
}

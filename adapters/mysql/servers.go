package mysql

// This file splits a connection into its servers, and notices when it or the file of its authorities has changed.

import (
	"crypto/x509"
	"database/sql"
	"errors"
	"io"
	"os"
	"slices"
	"sync/atomic"

	mysqldriver "github.com/go-sql-driver/mysql"

	"gongji/adapters/internal/sqlcore"
	"gongji/internal/bilingual"
	"gongji/internal/loginpace"
)

// serverSource implements sqlcore.Options.ReadServers.
type serverSource struct {
	o          Options
	region     map[string][]statement
	cannotUndo atomic.Bool

	wasRead bool
	text    string // of the last valid reading
	roots   *x509.CertPool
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
	all, err := newConnector(text, s.o.Timeout)
	if err != nil {
		return nil, err
	}
	var roots *x509.CertPool
	if slices.ContainsFunc(all.servers, usesSystemRoots) {
		if roots, err = readRoots(); err != nil && s.roots != nil { // Go ignores a file that was never usable
			return nil, err
		}
	}
	if text == s.text && roots.Equal(s.roots) {
		return nil, nil
	}
	s.text, s.roots = text, roots
	servers := make([]sqlcore.Server, len(all.servers))
	for i, cfg := range all.servers {
		if usesSystemRoots(cfg) {
			cfg.TLS.RootCAs = roots
		}
		if cfg.TLS != nil && s.o.WatchTLS != nil {
			s.o.WatchTLS(cfg.Addr, cfg.TLS)
		}
		logins := new(loginpace.Gate)
		servers[i] = sqlcore.Server{Address: cfg.Addr, Logins: logins, Open: func(watching bool) (sqlcore.Database, error) {
			return s.openPool(cfg, logins, watching), nil
		}}
	}
	return servers, nil
}

func usesSystemRoots(cfg *mysqldriver.Config) bool { return cfg.TLSConfig == "true" }

// readRoots returns the system's authorities with those that SSL_CERT_FILE has now, because Go reads it only once.
func readRoots() (*x509.CertPool, error) {
	const fileMax = 4 << 20 // bytes
	roots, err := x509.SystemCertPool()
	path := os.Getenv("SSL_CERT_FILE") //nolint:forbidigo // a setting of crypto/x509, not of the gateway
	if err != nil || path == "" {
		return roots, err
	}
	f, err := os.Open(path) //nolint:gosec // the operator has named it
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(f, fileMax+1))
	if len(text) > fileMax {
		return nil, errors.Join(f.Close(), bilingual.Errorf("%s is larger than 4 MiB: correct it", "文件超过 4 MiB：请更正", path))
	}
	if err = errors.Join(err, f.Close()); err != nil || !roots.AppendCertsFromPEM(text) {
		return nil, errors.Join(err, bilingual.Errorf("%s contains no PEM certificate: correct it", "文件中没有证书：请更正",
			path))
	}
	return roots, nil
}

func (s *serverSource) openPool(cfg *mysqldriver.Config, logins *loginpace.Gate, watching bool) *database {
	d := &database{o: s.o, schema: quoteName(s.o.Schema), region: s.region, cannotUndo: &s.cannotUndo}
	if watching {
		d.o.Connections = 1
	}
	d.pool = sql.OpenDB(&connector{
		servers: []*mysqldriver.Config{cfg}, timeout: s.o.Timeout, watching: watching, logins: logins,
	})
	d.pool.SetMaxOpenConns(max(d.o.Connections, 1))
	d.pool.SetConnMaxLifetime(connectionAgeMax)
	d.pool.SetConnMaxIdleTime(s.o.Timeout) // At wait_timeout, the server would log an aborted connection.
	d.Reset()
	return d
}

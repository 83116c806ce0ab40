// Package core opens the core system that is set in a configuration. It is the only package that knows all adapters.
package core

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/gateway/config"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/servercert"
)

// ErrNone: the configuration names no core system: the accounts are in the region's own log.
var ErrNone = errors.New("core: adapter.kind is embedded, so there is no external core system")

// Deps are the logger and the metrics of an open core. Both are needed.
type Deps struct {
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	// DataDir is optional. An adapter for a database keeps the file database-primary in it.
	DataDir string
	// Files is set by a node, which reports invalid credential files. Other programs leave it nil.
	Files *textfile.Watch
	// Restored makes an invalid database connection an unavailable core system, because a restored node must start.
	Restored bool
	// Certificates is optional. It learns when the servers' certificates expire.
	Certificates *servercert.List
}

func (d Deps) watchTLS(address string, c *tls.Config) {
	d.Certificates.Watch("core system "+address, c)
}

// Open opens the core system of a valid configuration. The caller closes it after its last call. A core that cannot be
// reached is no error here: its calls return ErrUnavailable until it can. Errors: ErrNone, and what is wrong with the
// files and statements that the configuration names.
func Open(ctx context.Context, c config.Config, d Deps) (adapters.Core, io.Closer, error) {
	switch c.Adapter.Kind {
	case config.AdapterEmbedded:
		return nil, nil, ErrNone
	case config.AdapterPostgres, config.AdapterMySQL:
		return openDatabase(ctx, c.Adapter, d, nil)
	case config.AdapterREST:
		return openREST(ctx, c.Adapter, d)
	}
	return nil, nil, fmt.Errorf("core: adapter.kind %s is not supported by this program", c.Adapter.Kind)
}

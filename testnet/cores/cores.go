// Package cores runs core systems for the testnet's regions (testnet --cores). Beijing's accounts are in PostgreSQL,
// and Shanghai's are in the reference server of examples/core. Fuzhou's are imported from a regional agency's file into
// the embedded account store. For `testnet check`, the package reads the accounts from the core systems' own tables.
package cores

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"gongji/adapters/postgres/pgtest"
	"gongji/testnet/topology"
)

// Systems are the running core systems.
type Systems struct {
	layout   topology.Layout
	database *pgtest.Server
	server   *server
}

// Gateway runs the gateway's own command line, as an operator would.
type Gateway func(ctx context.Context, args ...string) error

// Start starts the core systems of a data folder. New ones get the region's people.
func Start(ctx context.Context, l topology.Layout, plan topology.Plan, gateway Gateway) (*Systems, error) {
	s := &Systems{layout: l}
	if err := s.startAll(ctx, l, plan, gateway); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

func (s *Systems) startAll(ctx context.Context, l topology.Layout, plan topology.Plan, gateway Gateway) error {
	fresh := false
	if _, err := os.Stat(l.CoreConnection()); errors.Is(err, os.ErrNotExist) {
		fresh = true
	}
	dir, err := databaseDir(l, fresh)
	if err != nil {
		return err
	}
	if s.database, err = pgtest.Start(ctx, dir); err != nil {
		return fmt.Errorf("cores: %w", err)
	}
	if fresh {
		if err = s.makeDatabase(ctx, l, plan, gateway); err != nil {
			return err
		}
	}
	s.server, err = startServer(l, plan)
	return err
}

// makeDatabase makes the region's table with its people, and has the gateway add the adapter's tables.
func (s *Systems) makeDatabase(ctx context.Context, l topology.Layout, plan topology.Plan, gateway Gateway) error {
	connection := s.database.Connection(pgtest.User, "postgres")
	if err := fillDatabase(ctx, connection, l); err != nil {
		return err
	}
	if err := os.WriteFile(l.CoreConnection(), []byte(connection+"\n"), 0o600); err != nil {
		return fmt.Errorf("cores: %w", err)
	}
	for _, n := range plan.Nodes() {
		if n.Region == topology.PostgresRegion { // the region's nodes share the database
			return gateway(ctx, "core", "migrate", "--config", l.Config(n.ID))
		}
	}
	return nil
}

// Session says how the core systems' own tables are read.
func (s *Systems) Session() []topology.SessionCore {
	return []topology.SessionCore{
		{Region: topology.PostgresRegion, Postgres: s.database.Connection(pgtest.User, "postgres")},
		{
			Region: topology.ServerRegion, Book: append(s.server.command, "book", "--data", s.layout.CoreBook()),
			Accounts: s.layout.CoreAccounts(),
		},
	}
}

// Stop stops the core systems; their data stays.
func (s *Systems) Stop() error {
	var err error
	if s.server != nil {
		err = s.server.stop()
	}
	if s.database != nil {
		err = errors.Join(err, s.database.Stop())
	}
	return err
}

// databaseDir is the folder of PostgreSQL's files. Its path must be short and open to PostgreSQL's own user, which the
// data folder's may not be; a link in the data folder leads there.
func databaseDir(l topology.Layout, fresh bool) (string, error) {
	const digits = 12
	name := sha256.Sum256([]byte(l.Dir))
	dir := filepath.Join(os.TempDir(), "gongji-core-"+hex.EncodeToString(name[:])[:digits])
	if !fresh {
		return dir, nil
	}
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(l.Cores(), 0o700)); err != nil {
		return "", fmt.Errorf("cores: %w", err)
	}
	link := filepath.Join(l.Cores(), "postgres")
	if err := os.Symlink(dir, link); err != nil && !errors.Is(err, os.ErrExist) {
		return "", fmt.Errorf("cores: %w", err)
	}
	return dir, nil
}

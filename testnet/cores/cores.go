// Package cores runs core systems for the testnet's regions (testnet --cores). Beijing's accounts are in a database,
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

	"gongji/testnet/topology"
)

// Systems are the running core systems.
type Systems struct {
	layout       topology.Layout
	tables       topology.SessionCore // of Beijing's database
	stopDatabase func() error
	server       *server
	shifted      bool // the database has the triggers of SetClock
	year         int  // to which SetClock has carried the balances over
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
	var err error
	if fresh {
		err = linkDatabase(l, plan)
	}
	if err == nil {
		err = s.startDatabase(ctx, plan, databaseDir(l))
	}
	if err != nil {
		return fmt.Errorf("cores: %w", err)
	}
	if fresh {
		err = s.makeDatabase(ctx, l, plan, gateway)
	} else if err = addColumns(ctx, s.tables); err == nil {
		err = topology.UseYearColumn(l, plan)
	}
	if err != nil {
		return err
	}
	s.server, err = startServer(ctx, l, plan)
	return err
}

// makeDatabase makes the region's table with its people, and has the gateway add the adapter's tables.
func (s *Systems) makeDatabase(ctx context.Context, l topology.Layout, plan topology.Plan, gateway Gateway) error {
	if err := errors.Join(fillDatabase(ctx, s.tables, l), addColumns(ctx, s.tables)); err != nil {
		return fmt.Errorf("cores: filling the database: %w", err)
	}
	if err := os.WriteFile(l.CoreConnection(), []byte(s.tables.Connection()+"\n"), 0o600); err != nil {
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
		s.tables,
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
	if s.stopDatabase != nil {
		if failed := s.stopDatabase(); !errors.Is(failed, os.ErrProcessDone) { // a killed server needs no stop
			err = errors.Join(err, failed)
		}
	}
	return err
}

// databaseDir is the folder of the database's files. Its path must be short and open to PostgreSQL's own user, which
// the data folder's may not be.
func databaseDir(l topology.Layout) string {
	const digits = 12
	name := sha256.Sum256([]byte(l.Dir))
	return filepath.Join(os.TempDir(), "gongji-core-"+hex.EncodeToString(name[:])[:digits])
}

// linkDatabase empties the folder of a new database, and links to it from the data folder.
func linkDatabase(l topology.Layout, plan topology.Plan) error {
	if err := errors.Join(RemoveDatabase(l), os.MkdirAll(l.Cores(), 0o700)); err != nil {
		return err
	}
	if err := os.Symlink(databaseDir(l), filepath.Join(l.Cores(), plan.CoreDatabase())); !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil
}

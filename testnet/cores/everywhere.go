package cores

// This file gives every region a core system of the same kind, for the benchmark of a deployment.

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"gongji/adapters/postgres/pgtest"
	"gongji/testnet/topology"
)

// System is the running core system of one region.
type System struct {
	topology.SessionCore

	Address string // of a reference server
}

// WithDatabases calls use while every region has a new database with its people. They share a PostgreSQL server that
// flushes each commit. The adapter's tables do not exist yet.
func WithDatabases(ctx context.Context, l topology.Layout, use func([]System) error) error {
	server, err := pgtest.Start(ctx, databaseDir(l), "fsync=on", "shared_buffers=256MB", "max_wal_size=4GB")
	if err != nil {
		return errors.Join(err, RemoveDatabase(l))
	}
	var all []System
	for _, r := range topology.Regions() {
		tables := topology.SessionCore{Region: r.Code, Postgres: server.Connection(pgtest.User, "r"+r.Code), Exclusive: true}
		all = append(all, System{SessionCore: tables})
		if err == nil {
			err = pgtest.Exec(ctx, server.Connection(pgtest.User, "postgres"), "CREATE DATABASE r"+r.Code)
		}
		if err == nil {
			err = errors.Join(fillDatabase(ctx, tables, l), addColumns(ctx, tables), execute(ctx, tables, "ANALYZE insured"))
		}
	}
	if err == nil {
		err = use(all)
	}
	return errors.Join(err, server.Stop(), RemoveDatabase(l))
}

// WithServers calls use while every region has a new reference server with its people.
func WithServers(ctx context.Context, l topology.Layout, use func([]System) error) error {
	run, err := compileServer(ctx, l)
	if err != nil {
		return err
	}
	var all []System
	var started []*server
	defer func() {
		for _, s := range started {
			_ = s.stop() // Its book has been read, and is not used again.
		}
	}()
	for _, r := range topology.Regions() {
		own := topology.Layout{Dir: filepath.Join(l.Cores(), r.Code)}
		if err = errors.Join(os.MkdirAll(own.Cores(), 0o700), l.WriteCoreAccounts(r.Code, own.CoreAccounts())); err != nil {
			return err
		}
		s, failed := runServer(own, run, "127.0.0.1:0")
		if failed != nil {
			return failed
		}
		started = append(started, s)
		book := slices.Concat(run, []string{"book", "--data", own.CoreBook()})
		all = append(all, System{topology.SessionCore{Region: r.Code, Book: book, Accounts: own.CoreAccounts()}, s.address})
	}
	return use(all)
}

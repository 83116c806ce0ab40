package cores

// This file has what package chaos needs of the core systems.

import (
	"context"
	"errors"
	"os"
	"os/exec"

	"github.com/jackc/pgx/v5"

	"gongji/testnet/topology"
)

// CheckServer returns what is missing for the reference server.
func CheckServer() error {
	_, err := findSource()
	if err == nil {
		_, err = exec.LookPath("java")
	}
	return err
}

// RemoveDatabase removes the files of a stopped database, which lie outside the data folder.
func RemoveDatabase(l topology.Layout) error { return os.RemoveAll(databaseDir(l)) }

// LockAccounts locks PostgreSQL's table of accounts while a function runs, and returns how many statements wait for
// it at the end.
func LockAccounts(ctx context.Context, connection string, meanwhile func() error) (int, error) {
	conn, err := pgx.Connect(ctx, connection)
	if err != nil {
		return 0, err
	}
	if _, err = conn.Exec(ctx, "BEGIN; LOCK TABLE insured"); err == nil {
		err = meanwhile()
	}
	waiting := 0
	if err == nil {
		err = conn.QueryRow(ctx, "SELECT count(*) FROM pg_locks WHERE NOT granted").Scan(&waiting)
	}
	return waiting, errors.Join(err, conn.Close(ctx))
}

package postgres

// This file configures the connections, and keeps only those that lead to a server that may be written to.

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"gongji/adapters/internal/sqlcore"
)

// isReadOnlySQL is true on a server that must not be written to. ALTER DATABASE and ALTER ROLE do not reach the
// sessions that are already open, so their settings are read from the catalog, the most specific first.
const isReadOnlySQL = `(pg_is_in_recovery() or current_setting('default_transaction_read_only')::bool or coalesce((
	select split_part(setting, '=', 2)::bool from pg_db_role_setting, unnest(setconfig) setting
	where starts_with(setting, 'default_transaction_read_only=')
	and (setdatabase = 0 or setdatabase = (select oid from pg_database where datname = current_database()))
	and (setrole = 0 or pg_get_userbyid(setrole) = session_user)
	order by setrole desc, setdatabase desc limit 1), false))`

// keepAliveSQL makes the server end a session within a minute when a firewall has dropped its connection. It returns no
// row behind a pooler, which reports another process id than the server's and shares its sessions with other programs.
const keepAliveSQL = `select set_config(name, value, false) from (values ('tcp_keepalives_idle', '30'),
	('tcp_keepalives_interval', '10'), ('tcp_keepalives_count', '3'), ('tcp_user_timeout', '60000')) s (name, value)
	where pg_backend_pid() = `

// Notes on a connection.
const (
	// keyPrepared has the names of the prepared statements by their SQL, of which the adapter has a fixed set. It is
	// missing behind a pooler.
	keyPrepared     = "prepared"
	keyCanceledWait = "canceled wait" // its last commit did not wait for the synchronous standby
)

// configureConnection sets what every connection needs, whatever the connection string and the database's defaults are.
func configureConnection(cfg *pgx.ConnConfig) {
	cfg.RuntimeParams["client_encoding"] = "UTF8"
	if cfg.RuntimeParams["application_name"] == "" {
		cfg.RuntimeParams["application_name"] = "gongji"
	}
	// Named statements do not survive a pooler in transaction mode.
	cfg.DefaultQueryExecMode = pgx.QueryExecModeExec
	cfg.ValidateConnect, cfg.OnNotice = validateConnection, noteCanceledWait
}

// configurePool prepares a pool whose connections are tested by the statement that begins a transaction.
func configurePool(cfg *pgxpool.Config, o Options) {
	configureConnection(cfg.ConnConfig)
	cfg.MaxConns = int32(min(max(o.Connections, 1), 1<<15)) //nolint:gosec // bounded
	cfg.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	if cfg.ConnConfig.ConnectTimeout == 0 {
		cfg.ConnConfig.ConnectTimeout = o.Timeout / 2 // leaves time for a second host
	}
}

// validateConnection rejects a server that must not be written to, so that the next host of the connection is tried.
func validateConnection(ctx context.Context, conn *pgconn.PgConn) error {
	sql := "begin isolation level read committed; select " + isReadOnlySQL + "; " + keepAliveSQL +
		strconv.FormatUint(uint64(conn.PID()), 10) + "; commit"
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return fmt.Errorf("checking whether the server is the primary: %w", markSQL(sql, err))
	}
	if len(results) < 3 || len(results[1].Rows) != 1 || string(results[1].Rows[0][0]) != "f" {
		return sqlcore.ErrReadOnly
	}
	if len(results[2].Rows) > 0 {
		conn.CustomData()[keyPrepared] = map[string]string{}
	}
	return nil
}

// noteCanceledWait notes that somebody canceled a commit's wait for the synchronous standby. PostgreSQL then sends a
// warning and reports success. The warning has no code of its own and its text is translated, so its source is used.
func noteCanceledWait(conn *pgconn.PgConn, n *pgconn.Notice) {
	if n.Routine == "SyncRepWaitForLSN" {
		conn.CustomData()[keyCanceledWait] = true
	}
}

// releaseConnection returns a connection to the pool. A broken one leaves the pool immediately, because closing it
// takes 15 seconds when a firewall drops its packets, and it would occupy its place for that long.
func releaseConnection(conn *pgxpool.Conn) {
	if conn.Conn().IsClosed() {
		conn.Hijack()
		return
	}
	conn.Release()
}

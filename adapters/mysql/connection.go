package mysql

// This file connects to a server that may be written to, and makes each session independent of its defaults.

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"

	"gongji/adapters/internal/sqlcore"
	"gongji/internal/bilingual"
	"gongji/internal/loginpace"
)

const (
	serversMax = 8
	// connectionAgeMax is how long it can take to notice that a semi-synchronous plugin was installed.
	connectionAgeMax = time.Minute
)

// sessionSQL sets everything that could change the result of a statement. READ COMMITTED takes no gap locks, and it
// lets a statement see what was committed while the transaction waited for a lock. A strict mode turns a truncated
// value into an error. OceanBase rejects a sql_select_limit above 2⁶³−1. wait_timeout frees the locks of a node that
// has crashed or lost its connection.
const sessionSQL = `set names utf8mb4; set session transaction isolation level read committed;
	set session sql_mode = 'STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION', autocommit = 1,
	completion_type = 0, div_precision_increment = 4, sql_safe_updates = 0, sql_select_limit = 9223372036854775807,
	wait_timeout = %d, innodb_lock_wait_timeout = %[2]d, lock_wait_timeout = %[2]d`

const variablesSQL = `show global variables where variable_name in
	('read_only', 'max_statement_time', 'ob_query_timeout', 'rpl_semi_sync_source_enabled',
	'rpl_semi_sync_master_enabled')`

// connector implements driver.Connector for a list of servers.
type connector struct {
	servers  []*mysqldriver.Config
	timeout  time.Duration
	watching bool            // a read-only server is accepted too
	logins   *loginpace.Gate // may be nil
}

// removedOption matches an option of older drivers, which makes this driver panic.
var removedOption = regexp.MustCompile(`[?&]strict=[^/]*$`)

// namesServer matches a line with an address. Without one, the driver would take a part of the password for a name.
var namesServer = regexp.MustCompile(`(^|@)(tcp|unix)\([^=@]+\)/[^/]*$`)

func newConnector(connection string, timeout time.Duration) (*connector, error) {
	c := &connector{timeout: timeout}
	for line := range strings.Lines(connection) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		if removedOption.MatchString(line) {
			return nil, bilingual.Errorf(
				"%w: remove the option strict from the connection, because the adapter is always strict",
				"请从连接串中删除 strict 选项：适配器始终使用严格模式", ErrSetup)
		}
		cfg, err := mysqldriver.ParseDSN(line)
		// The library's error may quote a part of the password.
		if err != nil || !namesServer.MatchString(line) || strings.HasPrefix(line, "mysql://") ||
			sqlcore.HasSettings(cfg.User) {
			return nil, bilingual.Errorf("%w: connection %d is invalid: write it as %s", "第 %[2]d 个连接串无效：请按此格式书写",
				ErrSetup, len(c.servers)+1, "user:password@tcp(host:3306)/database?tls=true")
		}
		if host, _, _ := net.SplitHostPort(cfg.Addr); cfg.Net == "tcp" && cfg.TLSConfig == "" && !sqlcore.IsLoopback(host) {
			return nil, sqlcore.RequireTLS(ErrSetup, "?tls=true", "?tls=false")
		}
		// The server converts every stored encoding to utf8mb4, in which the driver can safely quote arguments.
		cfg.InterpolateParams, cfg.MultiStatements, cfg.ClientFoundRows, cfg.ParseTime = true, true, true, true
		cfg.Loc, cfg.Logger = time.UTC, &mysqldriver.NopLogger{}
		cfg.RejectReadOnly, cfg.AllowAllFiles, cfg.ColumnsWithAlias = false, false, false
		err = cfg.Apply(mysqldriver.Charset("utf8mb4", ""), mysqldriver.TimeTruncate(time.Microsecond),
			mysqldriver.TinyInt1IsBool(false))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrSetup, err)
		}
		c.servers = append(c.servers, cfg)
	}
	if n := len(c.servers); n < 1 || n > serversMax {
		return nil, bilingual.Errorf("%w: the connection must list 1 to %d servers, one on each line",
			"连接串应列出 1 至 %[2]d 台服务器，每行一台", ErrSetup, serversMax)
	}
	return c, nil
}

func (*connector) Driver() driver.Driver { return mysqldriver.MySQLDriver{} }

// Connect returns the errors of all servers if none is a primary.
func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	var failures []error
	for _, cfg := range c.servers {
		s, err := c.connectTo(ctx, cfg)
		if err == nil {
			return s, nil
		}
		if isOneOf(err, numberLoginDenied, numberPluginDenied) {
			// The server's message has the user, which may be a misplaced password.
			err = &mysqldriver.MySQLError{Number: numberOf(err), Message: "access denied"}
		}
		failures = append(failures, err)
	}
	return nil, &connectError{errors.Join(failures...)}
}

// connectError wraps the errors that occurred before a session was ready.
type connectError struct{ cause error }

func (e *connectError) Error() string { return strings.ReplaceAll(e.cause.Error(), "\n", "; ") }

func (e *connectError) Unwrap() error { return e.cause }

// driverConn is what database/sql needs of the driver's connection.
type driverConn interface {
	driver.Conn
	driver.ExecerContext
	driver.QueryerContext
	driver.NamedValueChecker
	driver.SessionResetter
	driver.Validator
	driver.Pinger
}

// session is a connection with the names that its server uses.
type session struct {
	driverConn

	socket    net.Conn // closing it interrupts a statement
	timeLimit string   // an assignment that limits the time of a statement, with %d for the milliseconds
	semiSync  string   // the prefix of the semi-synchronous variables; empty if the server has none
	oceanBase bool
}

func (c *connector) connectTo(ctx context.Context, cfg *mysqldriver.Config) (*session, error) {
	limit := cfg.Timeout
	if limit == 0 {
		limit = c.timeout / 2 // leaves time for a second server
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	leave, err := c.logins.Enter(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	s := &session{timeLimit: "max_execution_time = %d"}
	cfg = cfg.Clone()
	cfg.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		var failed error
		s.socket, failed = (&net.Dialer{Timeout: limit}).DialContext(ctx, network, address)
		return s.socket, failed
	}
	server, err := mysqldriver.NewConnector(cfg)
	if err != nil {
		return nil, err
	}
	conn, err := server.Connect(ctx)
	if response, ok := errors.AsType[*mysqldriver.MySQLError](err); ok {
		response.Message = sqlcore.HideQuoted(response.Message)
	}
	if isOneOf(err, numberLoginDenied) {
		c.logins.Reject(err)
	}
	if err != nil {
		return nil, err
	}
	c.logins.Accept()
	complete, ok := conn.(driverConn)
	if !ok {
		return nil, errors.Join(errors.New("the MySQL driver lacks a method"), conn.Close())
	}
	s.driverConn = complete
	if err = s.configure(ctx, c.timeout, c.watching); err != nil {
		_ = s.Close() // err says more
		return nil, err
	}
	return s, nil
}

// configure applies the settings that all servers share, and then the time limits of this kind of server.
func (s *session) configure(ctx context.Context, timeout time.Duration, watching bool) error {
	settings := fmt.Sprintf(sessionSQL, toSeconds(2*timeout), toSeconds(timeout))
	if _, err := s.ExecContext(ctx, settings, nil); err != nil {
		return markSQL(settings, err)
	}
	if err := s.readVariables(ctx, watching); err != nil {
		return markSQL(variablesSQL, err)
	}
	limits := s.limitStatements(timeout)
	if s.oceanBase { // it ignores innodb_lock_wait_timeout, and ends a lock wait only at this limit
		limits += fmt.Sprintf(", ob_query_timeout = %d", timeout.Microseconds())
	}
	_, err := s.ExecContext(ctx, limits, nil)
	return markSQL(limits, err)
}

// limitStatements returns the statement that limits how long each later statement may run. 0 removes the limit.
func (s *session) limitStatements(d time.Duration) string {
	return fmt.Sprintf("set session "+s.timeLimit, d.Milliseconds())
}

func (s *session) readVariables(ctx context.Context, watching bool) error {
	rows, err := s.QueryContext(ctx, variablesSQL, nil)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }() // an error appears in the session's next statement
	row := make([]driver.Value, 2)
	for err = rows.Next(row); err == nil; err = rows.Next(row) {
		switch name := fmt.Sprintf("%s", row[0]); name {
		case "read_only":
			if !watching && isOn(fmt.Sprintf("%s", row[1])) {
				return sqlcore.ErrReadOnly
			}
		case "max_statement_time": // MariaDB
			s.timeLimit = name + " = %d / 1000"
		case "ob_query_timeout":
			s.oceanBase = true
		default:
			s.semiSync = strings.TrimSuffix(name, "_enabled")
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// isOn reads a switch. MariaDB's read_only has further values, which all mean that it is on.
func isOn(value string) bool { return value != "0" && value != "OFF" }

// toSeconds rounds up, because the server's timeouts are whole seconds.
func toSeconds(d time.Duration) int64 { return max(int64((d+time.Second-1)/time.Second), 1) }

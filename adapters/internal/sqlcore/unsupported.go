package sqlcore

// This file reports a server that does not understand the adapter's own SQL.

import (
	"strings"

	"gongji/internal/bilingual"
)

// SQLError is a statement that the server has rejected with a SQLSTATE of the class 42 or 0A. The server's message may
// quote an argument, so only the check shows it, whose statements name no person.
type SQLError struct {
	SQL   string
	Cause error
}

// Error returns the text of the cause.
func (e *SQLError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *SQLError) Unwrap() error { return e.Cause }

// explainUnsupported does not wrap the cause, which describe would reduce to its code.
func (c *Core) explainUnsupported(e *SQLError) error {
	return bilingual.Errorf("%w rejected the adapter's statement %q with %q: this server is not supported, so use one "+
		"unsharded PostgreSQL 12 or later, MySQL or MariaDB, or connect over HTTP",
		"不支持该服务器，请使用单个未分片的 PostgreSQL 12 及以上版本、MySQL 或 MariaDB，或通过 HTTP 接入",
		c.o.ErrSetup, strings.Join(strings.Fields(e.SQL), " "), e.Error())
}

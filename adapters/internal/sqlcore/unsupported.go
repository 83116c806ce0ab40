package sqlcore

// This file reports a server that does not understand the adapter's own SQL.

import (
	"strings"

	"gongji/internal/bilingual"
)

// SQLError is a statement that the server has rejected with a SQLSTATE of the class 42 or 0A. The server's message may
// quote an argument, so it is shown only for the login and the check, which name no person.
type SQLError struct {
	SQL   string
	Cause error
}

// Error returns the text of the cause.
func (e *SQLError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *SQLError) Unwrap() error { return e.Cause }

// ExplainUnsupported returns a setup error. It does not wrap the cause, which would then be reduced to its code.
func (e *SQLError) ExplainUnsupported(setup error) error {
	return bilingual.Errorf("%w rejected the adapter's query %q with %q: this server is not supported, so use one "+
		"unsharded PostgreSQL 12 or later, MySQL or MariaDB, or connect over HTTP",
		"不支持该服务器，请使用单个未分片的 PostgreSQL 12 及以上版本、MySQL 或 MariaDB，或通过 HTTP 接入",
		setup, strings.Join(strings.Fields(e.SQL), " "), e.Error())
}

package sqlcore

// This file has the rules that the connections of all databases share.

import (
	"context"
	"net"
	"regexp"
	"strings"
	"time"

	"gongji/internal/bilingual"
	"gongji/internal/loginpace"
)

// IsLoopback judges the text of a host, because any name but localhost could lead to another machine later.
func IsLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// RequireTLS is the error for a connection to another machine that does not say whether it uses TLS.
func RequireTLS(errSetup error, verified, plaintext string) error {
	return bilingual.Errorf("%w is on another machine, and personal data could reach it unencrypted: add %s to the "+
		"connection file, or %s to choose plaintext",
		"数据库在另一台机器上，个人信息可能以明文传输：请在连接文件中加上 %[2]s；确需明文时加上 %[3]s", errSetup, verified, plaintext)
}

// HasSettings reports whether a name includes the settings after it, and so the password, because of a wrong separator.
func HasSettings(name string) bool { return strings.ContainsAny(name, "=＝：") }

// quoted reaches from the first quotation mark to the last, because a value can contain such a mark.
var quoted = regexp.MustCompile("(?s)[\"'`«»「].*[\"'`«»」]")

// HideQuoted removes the values from a message about a login, because any of them may be a misplaced password.
func HideQuoted(message string) string { return quoted.ReplaceAllString(message, `"…"`) }

// unusable is the Database of an invalid connection, until the connection is corrected.
type unusable struct{ cause error }

// AwaitsConnection reports whether the core has opened only because of Options.AwaitConnection, and still waits.
func (c *Core) AwaitsConnection() bool {
	_, waits := c.connection.list.Load().servers[0].pool.(unusable)
	return waits
}

func listUnusable(cause error) []Server {
	// The cause becomes a text, because ErrSetup would fail Open.
	db := unusable{bilingual.JoinedError(cause.Error())}
	return []Server{{Logins: new(loginpace.Gate), Open: func(bool) (Database, error) { return db, nil }}}
}

func (u unusable) Begin(context.Context, TxKind, time.Duration) (Tx, error) { return nil, u.cause }

func (unusable) Explain(error) Fault { return Fault{} }

func (unusable) Reset() {}

func (unusable) Close() error { return nil }

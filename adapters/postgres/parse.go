package postgres

// This file parses a connection string. No error quotes it, because a mistake can put the password anywhere.

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"gongji/adapters/internal/sqlcore"
	"gongji/internal/bilingual"
)

var (
	// namesHost matches a host parameter, or a URL with a host and without an "@" that would split its password.
	namesHost = regexp.MustCompile(`(^|[\s'?&])host\s*=\s*'?[^\s']|` +
		`^postgres(ql)?://([^@/]*@)?[^@/?:][^@/?]*(/[^@?]*)?(\?|$)`)
	namesTLS = regexp.MustCompile(`(^|[\s'?&])sslmode\s*=\s*'?[a-z]`)
	hostForm = regexp.MustCompile(`^(/[^=]*|[\w.:%-]+)$`)

	errConnection = fmt.Errorf("%w: %w", ErrSetup, bilingual.Errorf(
		"the connection is invalid, or a certificate file that it names is: write it as %s",
		"连接串或其引用的证书文件无效：请按此格式书写", "host=HOST dbname=NAME user=USER password=PASSWORD sslmode=verify-full"))
)

// parseConnection also reads the certificates and the password file that the text names.
func parseConnection(text string) (*pgxpool.Config, error) {
	cfg, err := pgxpool.ParseConfig(text)
	if err != nil || !namesHost.MatchString(text) || strings.HasPrefix(text, "jdbc:") {
		return nil, errConnection
	}
	if sqlcore.HasSettings(cfg.ConnConfig.User + cfg.ConnConfig.Database) {
		return nil, errConnection
	}
	for _, route := range listRoutes(cfg.ConnConfig) {
		isLocal := strings.HasPrefix(route.Host, "/") || sqlcore.IsLoopback(route.Host)
		switch {
		case !hostForm.MatchString(route.Host):
			return nil, errConnection
		case route.TLSConfig == nil && !isLocal && !namesTLS.MatchString(text):
			return nil, sqlcore.RequireTLS(ErrSetup, "sslmode=verify-full", "sslmode=disable")
		}
	}
	return cfg, nil
}

// connectError is a failed attempt to connect, without the names that the library and the server quote.
type connectError struct{ cause error }

var loginNames = regexp.MustCompile("(?s) to `user=.*`")

func (e connectError) Error() string {
	return sqlcore.HideQuoted(loginNames.ReplaceAllString(e.cause.Error(), ""))
}

func (e connectError) Unwrap() error { return e.cause }

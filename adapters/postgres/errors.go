package postgres

// This file describes errors without the database's own texts, which may quote a person.

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"gongji/adapters/internal/sqlcore"
)

// SQLSTATE codes, and classes of two letters.
const (
	classUnsupported   = "0A"
	classData          = "22"
	classIntegrity     = "23"
	classLogin         = "28"
	classSyntax        = "42"    // also unknown names, and types that do not match
	classRaised        = "P0"    // by a function of the region
	codeProtocol       = "08P01" // PgBouncer has it for all its own errors
	codeOutOfRange     = "22003"
	codeInvalidBytes   = "22021"
	codeInvalidText    = "22P02"
	codeUntranslatable = "22P05"
	codeNotNull        = "23502"
	codeForeign        = "23503"
	codeUnique         = "23505"
	codeCheck          = "23514"
	codeReadOnly       = "25006"
	codeSerialization  = "40001"
	codeDeadlock       = "40P01"
	codeRights         = "42501"
	codeNoTable        = "42P01"
	codeLocked         = "55P03"
	codeCanceled       = "57014" // also: the statement took longer than the timeout
)

// Explain implements sqlcore.Database.
func (*database) Explain(err error) sqlcore.Fault {
	response, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return sqlcore.Fault{}
	}
	fault := sqlcore.Fault{Text: describeError(err)}
	_, connecting := errors.AsType[*pgconn.ConnectError](err)
	if connecting && !isTransient(response.Code) || isRejectedLogin(response) {
		fault.Login = fmt.Sprintf("%s (SQLSTATE %s)", sqlcore.HideQuoted(response.Message), response.Code)
	}
	switch code := response.Code; {
	case isLostRace(err):
		fault.Class = sqlcore.ClassLostRace
	case code == codeUnique:
		fault.Class = sqlcore.ClassUnique
	case code == codeCheck:
		fault.Class = sqlcore.ClassCheck
	case isClass(code, classIntegrity), isClass(code, classRaised):
		fault.Class = sqlcore.ClassRejected
	case code == codeReadOnly:
		fault.Class = sqlcore.ClassReadOnly
	}
	return fault
}

// poolerRejection matches PgBouncer's messages about a login. Its other ones, such as that for a server that is down,
// must not pause the logins.
var poolerRejection = regexp.MustCompile(`authentication failed|login (failed|rejected)|no such user`)

// isRejectedLogin also covers LDAP and PAM, whose code differs from that of PostgreSQL's own passwords.
// A refusal by pg_hba.conf tests no password. With optional TLS, it can also precede or follow a valid attempt.
func isRejectedLogin(e *pgconn.PgError) bool {
	if e.Code == codeProtocol {
		return poolerRejection.MatchString(e.Message)
	}
	return isClass(e.Code, classLogin) && e.Routine != "ClientAuthentication"
}

// describeError names an error without any value of the database.
func describeError(err error) string {
	answer, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return err.Error()
	}
	parts := []string{"SQLSTATE " + answer.Code}
	for _, part := range []struct{ name, value string }{
		{"table", answer.TableName}, {"column", answer.ColumnName}, {"constraint", answer.ConstraintName},
	} {
		if part.value != "" {
			parts = append(parts, part.name+" "+part.value)
		}
	}
	switch answer.Code {
	case codeInvalidBytes, codeUntranslatable:
		parts = append(parts, "a character does not exist in the database's encoding: correct the row / "+
			"有字符不在数据库编码范围内：请更正该行")
	case codeRights:
		parts = append(parts, sqlcore.GrantPrivileges)
	case codeCanceled, codeLocked:
		parts = append(parts, sqlcore.TimedOut)
	}
	return strings.Join(parts, ", ")
}

// markSQL adds the statement to an error about its syntax, names or features.
func markSQL(sql string, err error) error {
	if code := codeOf(err); isClass(code, classSyntax) || isClass(code, classUnsupported) {
		return &sqlcore.SQLError{SQL: sql, Cause: err}
	}
	return err
}

func codeOf(err error) string {
	if answer, ok := errors.AsType[*pgconn.PgError](err); ok {
		return answer.Code
	}
	return ""
}

func isClass(code, class string) bool { return len(code) == 5 && code[:2] == class }

// isLostRace reports whether the database rolled a transaction back in favor of another one.
func isLostRace(err error) bool {
	return codeOf(err) == codeSerialization || codeOf(err) == codeDeadlock
}

// isTransient reports whether an error says nothing about the setup: the server is starting, stopping, read-only or out
// of resources, or a table is locked.
func isTransient(code string) bool {
	return isClass(code, "57") || isClass(code, "53") || isClass(code, "08") || isClass(code, "40") ||
		code == codeLocked || code == codeReadOnly
}

package mysql

// This file classifies the server's errors, and describes them without the server's own texts, which may quote a
// person.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	mysqldriver "github.com/go-sql-driver/mysql"

	"gongji/adapters/internal/sqlcore"
)

// Error numbers. Those with a remark exist in only one kind of server.
const (
	numberDatabaseDenied     = 1044
	numberLoginDenied        = 1045
	numberNoDatabase         = 1049
	numberShutdown           = 1053
	numberDuplicate          = 1062
	numberHostDenied         = 1130
	numberTableDenied        = 1142
	numberColumnDenied       = 1143
	numberNoTable            = 1146
	numberIncompleteRollback = 1196
	numberLockTimeout        = 1205
	numberDeadlock           = 1213
	numberUserLimit          = 1226
	numberReadOnlyOption     = 1290
	numberInterrupted        = 1317
	numberSignal             = 1644
	numberPluginDenied       = 1698
	numberMixedEngines       = 1785 // MySQL, with GTIDs
	numberReadOnlyTx         = 1792
	numberReadOnlyMode       = 1836
	numberKilled             = 1927 // MariaDB
	numberStatementTimeout   = 1969 // MariaDB
	numberQueryTimeout       = 3024 // MySQL
	numberConflict           = 3101 // MySQL, in a replication group
	numberCheck              = 3819 // MySQL
	numberOceanBaseTimeout   = 4012 // OceanBase; the others use the number for errors in statements
	numberConstraint         = 4025 // MariaDB
	numberIdle               = 4031 // MySQL
)

// Explain implements sqlcore.Database.
func (*database) Explain(err error) sqlcore.Fault {
	e, ok := errors.AsType[*mysqldriver.MySQLError](err)
	if !ok {
		return sqlcore.Fault{}
	}
	if connecting, found := errors.AsType[*connectError](err); found { // the server has read no table yet
		fault := sqlcore.Fault{Text: connecting.Error()}
		if isOneOf(err, numberDatabaseDenied, numberLoginDenied, numberNoDatabase, numberHostDenied, numberPluginDenied) {
			fault.Login = fault.Text
		}
		return fault
	}
	fault := sqlcore.Fault{Text: describeError(err)}
	switch {
	case isOneOf(err, numberDeadlock, numberConflict):
		fault.Class = sqlcore.ClassLostRace
	case e.Number == numberDuplicate:
		fault.Class = sqlcore.ClassUnique
	case e.Number == numberCheck, e.Number == numberConstraint && isState(err, "23"): // OceanBase has a 4025 too
		fault.Class = sqlcore.ClassCheck
	case isState(err, "23"), e.Number == numberSignal:
		fault.Class = sqlcore.ClassRejected
	case isOneOf(err, numberReadOnlyOption, numberReadOnlyTx, numberReadOnlyMode):
		fault.Class = sqlcore.ClassReadOnly
	}
	return fault
}

// describeError names an error without any value of the database.
func describeError(err error) string {
	e, ok := errors.AsType[*mysqldriver.MySQLError](err)
	if !ok {
		return err.Error()
	}
	text := fmt.Sprintf("error %d, SQLSTATE %s", e.Number, e.SQLState[:])
	switch {
	case isTimeout(err):
		text += ", " + sqlcore.TimedOut
	case isOneOf(err, numberReadOnlyOption, numberReadOnlyTx, numberReadOnlyMode):
		text += ", " + sqlcore.ErrReadOnly.Error()
	case e.Number == numberMixedEngines:
		text += ", a trigger or a view writes to a non-transactional table: convert that table to InnoDB / " +
			"触发器或视图写入了非事务表：请将该表改为 InnoDB"
	case isState(err, "22"):
		text += ", a value does not fit its column: check the column's type and length / 取值与列不符：请检查列的类型和长度"
	case e.Number == numberDuplicate:
		text += ", a key exists already: a column for references must be VARBINARY(64), because references can differ " +
			"only in letter case / 键重复：流水号可能仅大小写不同，保存流水号的列应为 VARBINARY(64)"
	case isOneOf(err, numberTableDenied, numberColumnDenied, numberNoTable): // the message has only names
		text += ", " + e.Message
	}
	return text
}

// markSQL adds the statement to an error about its syntax, names or features. A missing table, a missing privilege
// and an hourly quota have the same class, but they say nothing about the kind of server.
func markSQL(sql string, err error) error {
	isOther := isOneOf(err, numberNoTable, numberDatabaseDenied, numberTableDenied, numberColumnDenied, numberUserLimit)
	if !isOther && (isState(err, "42") || isState(err, "0A")) {
		return &sqlcore.SQLError{SQL: sql, Cause: err}
	}
	return err
}

// numberOf returns 0 for an error that does not come from the server.
func numberOf(err error) uint16 {
	if e, ok := errors.AsType[*mysqldriver.MySQLError](err); ok {
		return e.Number
	}
	return 0
}

func isOneOf(err error, numbers ...uint16) bool { return slices.Contains(numbers, numberOf(err)) }

// isState reports whether an error's SQLSTATE begins with a class.
func isState(err error, class string) bool {
	e, ok := errors.AsType[*mysqldriver.MySQLError](err)
	return ok && strings.HasPrefix(string(e.SQLState[:]), class)
}

// isClosing reports whether the server is ending the session.
func isClosing(err error) bool {
	return isState(err, "08") || isOneOf(err, numberShutdown, numberKilled, numberIdle)
}

// isTimeout reports whether the server has ended a statement at one of the session's time limits.
func isTimeout(err error) bool {
	e, ok := errors.AsType[*mysqldriver.MySQLError](err)
	return ok && e.Number == numberOceanBaseTimeout && strings.HasPrefix(e.Message, "Timeout") ||
		isOneOf(err, numberLockTimeout, numberStatementTimeout, numberQueryTimeout)
}

// isTransient reports whether an error says nothing about the setup.
func isTransient(err error) bool {
	return numberOf(err) == 0 || isClosing(err) || isTimeout(err) ||
		isOneOf(err, numberDeadlock, numberInterrupted, numberReadOnlyOption, numberReadOnlyTx, numberReadOnlyMode)
}

package mysql

// This file keeps what was learned from MySQL 5.7 and OceanBase, which CI does not run.

import (
	"context"
	"database/sql/driver"
	"io"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"

	"gongji/adapters/internal/sqlcore"
)

// variablesServer records a session's statements. It has one variable that only some servers have.
type variablesServer struct {
	driverConn
	driver.Rows

	variable string
	sent     string
}

func (*variablesServer) Close() error { return nil }

func (v *variablesServer) ExecContext(_ context.Context, text string, _ []driver.NamedValue) (driver.Result, error) {
	v.sent += text + ";"
	return driver.ResultNoRows, nil
}

func (v *variablesServer) QueryContext(_ context.Context, text string, _ []driver.NamedValue) (driver.Rows, error) {
	if !strings.Contains(text, "'"+v.variable+"'") {
		v.variable = ""
	}
	return v, nil
}

func (v *variablesServer) Next(row []driver.Value) error {
	if v.variable == "" {
		return io.EOF
	}
	row[0], row[1], v.variable = v.variable, "0", ""
	return nil
}

// TestSessionFitsOceanBase: it needs its own time limit, which other servers reject, and only signed numbers.
func TestSessionFitsOceanBase(t *testing.T) {
	t.Parallel()
	for variable, want := range map[string]bool{"ob_query_timeout": true, "max_statement_time": false, "": false} {
		server := &variablesServer{variable: variable}
		s := &session{driverConn: server, timeLimit: "max_execution_time = %d"}
		err := s.configure(t.Context(), 2*time.Second, false)
		if err != nil || s.semiSync != "" || strings.Contains(server.sent, "ob_query_timeout = 2000000;") != want {
			t.Errorf("%s: %v, %s", variable, err, server.sent)
		}
		for _, number := range regexp.MustCompile(`\d+`).FindAllString(server.sent, -1) {
			if _, err = strconv.ParseInt(number, 10, 64); err != nil {
				t.Error(err)
			}
		}
	}
}

// TestErrorNumbersWithTwoMeanings: OceanBase and MariaDB use the same numbers for different errors.
func TestErrorNumbersWithTwoMeanings(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		number         uint16
		state, message string
		timeout, check bool
	}{
		{4012, "HY000", "Timeout, query has reached the maximum query timeout", true, false},
		{4012, "HY000", "Referenced window specification already contains order list", false, false},
		{4025, "23000", "CONSTRAINT failed", false, true},
		{4025, "HY000", "Partial failed", false, false},
	} {
		err := &mysqldriver.MySQLError{Number: x.number, SQLState: [5]byte([]byte(x.state)), Message: x.message}
		fault := new(database).Explain(err)
		if isTransient(err) != x.timeout || strings.Contains(fault.Text, sqlcore.TimedOut) != x.timeout ||
			(fault.Class == sqlcore.ClassCheck) != x.check {
			t.Errorf("%v: %+v", err, fault)
		}
	}
}

// TestMigrationFitsMySQL57 looks for syntax that came with MySQL 8.
func TestMigrationFitsMySQL57(t *testing.T) {
	t.Parallel()
	text, err := MigrationSQL("gongji", "gateway@unix(/socket)/region")
	if err != nil {
		t.Fatal(err)
	}
	newer := regexp.MustCompile(`(?i)\b(with|lateral|json_table|rename column|invisible)\b|\b(over|default) *\(|_0900_`)
	if found := newer.FindAllString(regexp.MustCompile(`--.*`).ReplaceAllString(text, ""), -1); found != nil {
		t.Errorf("MySQL 5.7 does not know %q", found)
	}
}

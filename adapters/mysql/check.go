package mysql

// This file checks the server's settings, the adapter's tables, and the region's statements and tables.

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	mysqldriver "github.com/go-sql-driver/mysql"

	"gongji/adapters/internal/sqlcore"
)

// Check implements sqlcore.Region. It runs the region's statements only when it knows that their tables can be rolled
// back. The adapter's tables are checked after the server, because a proxy that is not supported can hide them.
func (t *tx) Check(ctx context.Context, trial func(do func() error) error) ([]string, error) {
	for _, check := range []func(context.Context) ([]string, error){t.checkServer, t.checkEngines, t.checkTables} {
		if wrong, err := check(ctx); err != nil || len(wrong) > 0 {
			return wrong, err
		}
	}
	var all []string
	for _, form := range sqlcore.StatementForms(hasPremiums(t.d.region)) {
		for i, s := range t.d.region[form.Field] {
			err := trial(func() error {
				wrong, failed := t.tryWithoutAccount(ctx, form, i)
				if wrong != "" {
					all = append(all, "adapter.mysql."+form.Field+" "+wrong)
					all = append(all, sqlcore.ExplainPunctuation("adapter.mysql."+form.Field, s.sql)...)
				}
				return failed
			})
			if errors.Is(err, errCannotUndo) {
				return []string{errCannotUndo.Error()}, nil
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// checkServer checks the settings that a session cannot change for itself.
func (t *tx) checkServer(ctx context.Context) ([]string, error) {
	var flush, sync, warnings int
	var logged, format string
	err := t.queryRow(ctx, `select @@innodb_flush_log_at_trx_commit, @@log_bin, @@sync_binlog, @@binlog_format,
		@@max_error_count`, &flush, &logged, &sync, &format, &warnings)
	if err != nil {
		return nil, err
	}
	var wrong []string
	const flushAlways, flushTwice = 1, 3 // the second exists only in MariaDB
	if flush != flushAlways && flush != flushTwice || isOn(logged) && sync != 1 {
		wrong = append(wrong, "a power failure can lose confirmed commits: set innodb_flush_log_at_trx_commit = 1 and "+
			"sync_binlog = 1 / 断电可能丢失已确认的提交：请将这两项都设为 1")
	}
	if isOn(logged) && format == "STATEMENT" {
		wrong = append(wrong, "READ COMMITTED does not work with binlog_format = STATEMENT: set it to ROW / "+
			"READ COMMITTED 不支持该格式：请将 binlog_format 设为 ROW")
	}
	if warnings == 0 {
		wrong = append(wrong, "max_error_count = 0 hides the warning about an incomplete rollback: raise it / "+
			"该设置会隐藏回滚不完整的警告：请调大 max_error_count")
	}
	return wrong, nil
}

// ReadRisks implements sqlcore.Region. checkServer has already rejected the settings that do not flush commits.
func (t *tx) ReadRisks(ctx context.Context) (string, error) {
	var standby bool
	if err := t.QueueServer(new(bool), &standby)(ctx); err != nil {
		return "", err
	}
	// Without a binary log, a semi-synchronous server waits for no replica. With one, Commit notices a missing replica.
	var risks []string
	var name string
	err := t.Queue("show global variables where variable_name in ('log_bin', 'innodb_doublewrite') and value = 'OFF'",
		nil, []any{&name, new(string)}, func() { risks = append(risks, name+" = OFF") })(ctx)
	if !standby {
		risks = append(risks, cmp.Or(t.session.semiSync, "rpl_semi_sync_source")+"_enabled = OFF")
	}
	return strings.Join(risks, ", "), err
}

// ownTables has one column of each of the adapter's tables.
var ownTables = [][2]string{
	{"row_lock", "writes"}, {"account", "held"}, {"hold", "held"}, {"act", "state"}, {"movement", "held"},
}

func (t *tx) checkTables(ctx context.Context) ([]string, error) {
	name, schema := t.d.o.Schema, t.d.schema
	var found, lockRows int
	err := t.queryRow(ctx, "select coalesce(max(version), 0) from "+schema+".migration", &found)
	switch {
	case isOneOf(err, numberNoDatabase, numberNoTable):
		return sqlcore.CheckVersion(name, 0, version), nil
	case err == nil && found != version:
		return sqlcore.CheckVersion(name, found, version), nil
	}
	for _, table := range ownTables { // these statements match no row, but they need the privileges
		if err == nil {
			_, err = t.execute(ctx, fmt.Sprintf("update %[1]s.%[2]s set %[3]s = %[3]s where false; "+
				"insert into %[1]s.%[2]s select * from %[1]s.%[2]s where false", schema, table[0], table[1]), nil)
		}
	}
	if err == nil {
		err = t.queryRow(ctx, "select count(*) from "+schema+".row_lock", &lockRows)
	}
	switch {
	case isOneOf(err, numberDatabaseDenied, numberTableDenied, numberColumnDenied):
		return []string{fmt.Sprintf("the adapter's tables in schema %s are missing, or the gateway's user has no "+
			"permission to use them: run `gateway core migrate --config FILE --owner FILE`, or grant select, insert, "+
			"update on %s.* / 适配器的表不存在，或网关用户无权使用：请执行该命令或授权", name, schema)}, nil
	case numberOf(err) == numberNoTable:
		return []string{sqlcore.ExplainDropped(name)}, nil
	case err == nil && lockRows != referenceRows+2:
		return []string{explainLockRows(name)}, nil
	}
	return nil, err
}

func explainLockRows(schema string) string {
	return "rows are missing from the table " + schema + ".row_lock: run `gateway core migrate --config FILE " +
		"--owner FILE` / 该表缺少部分行：请执行该命令"
}

// enginesSQL lists the tables whose engine does not support transactions and savepoints, with the session's database.
const enginesSQL = `select t.table_schema, t.table_name, t.engine, coalesce(database(), '')
	from information_schema.tables t left join information_schema.engines e on e.engine = t.engine
	where t.engine is not null and coalesce(concat(e.transactions, e.savepoints), '') <> 'YESYES'
	and t.table_schema not in ('information_schema', 'performance_schema', 'mysql', 'sys')`

// checkEngines rejects a non-transactional table of the adapter, and one that is named in a statement that writes. It
// cannot see through views and triggers. Undo detects those.
func (t *tx) checkEngines(ctx context.Context) ([]string, error) {
	var wrong []string
	var schema, table, engine, current string
	err := t.Queue(enginesSQL, nil, []any{&schema, &table, &engine, &current}, func() {
		who := ""
		if strings.EqualFold(schema, t.d.o.Schema) && isOwnTable(table) {
			who = "the adapter"
		}
		for _, field := range []string{sqlcore.FieldPayPremium, sqlcore.FieldGive, sqlcore.FieldTake} {
			if slices.ContainsFunc(t.d.region[field], func(s statement) bool {
				return s.writes() && slices.Contains(s.words, strings.ToLower(table)) &&
					(schema == current || slices.Contains(s.words, strings.ToLower(schema)))
			}) {
				who = "adapter.mysql." + field
			}
		}
		if who != "" {
			wrong = append(wrong, fmt.Sprintf("%s writes to the non-transactional table %s.%s (%s), whose changes cannot "+
				"be rolled back: run ALTER TABLE %[2]s.%[3]s ENGINE = InnoDB / 该表不支持事务，变更无法回滚：请改为 InnoDB",
				who, schema, table, engine))
		}
	})(ctx)
	return wrong, err
}

func isOwnTable(name string) bool {
	return slices.ContainsFunc(ownTables, func(table [2]string) bool { return table[0] == name })
}

// tryWithoutAccount runs one statement for no account. It must find and change nothing.
func (t *tx) tryWithoutAccount(ctx context.Context, form sqlcore.StatementForm, i int) (string, error) {
	list, args := t.d.region[form.Field], form.Trial
	s, last := list[i], i == len(list)-1
	var matched int64
	var columns []*sql.ColumnType
	var err error
	if s.writes() {
		matched, err = t.execute(ctx, s.sql, s.arrange(args))
	} else {
		var rows []sqlcore.Row
		rows, err = t.queueRegion(s, args, &columns)(ctx)
		matched = int64(len(rows))
	}
	class := t.d.Explain(err).Class
	rejected := class.IsRejection()
	switch {
	case s.verb() == "insert" && (rejected || err == nil): // a new row has no account to compare
		return "", nil
	case matched > 0 && (s.writes() || last), rejected && s.writes() && !isState(err, "23"), class == sqlcore.ClassCheck:
		return sqlcore.AffectsEveryAccount, nil
	case err == nil && last:
		return checkColumns(form, columns), nil
	case err == nil || isTransient(err):
		return "", err
	}
	return fmt.Sprintf("fails in query %d: %s", i+1, explainStatementError(err)), nil
}

// explainStatementError adds the server's message only for errors of syntax, names and privileges, because other
// messages quote stored values.
func explainStatementError(err error) string {
	e, ok := errors.AsType[*mysqldriver.MySQLError](err)
	switch {
	case isOneOf(err, numberTableDenied, numberColumnDenied):
		return e.Error() + ": " + sqlcore.GrantPrivileges
	case isState(err, "3D"):
		return "the connection names no database: add its name after the slash / 连接串未指定数据库：请在斜杠后写上库名"
	case ok && (isState(err, "42") || isState(err, "21")):
		return e.Error() + ": correct the query / 请修改该语句"
	}
	return describeError(err)
}

func checkColumns(form sqlcore.StatementForm, columns []*sql.ColumnType) string {
	var names []string
	for _, c := range columns {
		name, kind := strings.ToLower(c.Name()), c.DatabaseTypeName()
		names = append(names, name)
		_, scale, _ := c.DecimalSize()
		if sqlcore.IsFenColumn(name) && !strings.HasSuffix(kind, "INT") && (kind != "DECIMAL" || scale != 0) {
			return fmt.Sprintf("returns %s as %s, but it must be an integer amount in fen: write CAST(FLOOR(… * 100) AS "+
				"SIGNED) AS %[1]s if the table stores yuan / 金额必须是以分为单位的整数：表中为元时请按此写法换算", name, kind)
		}
	}
	for _, name := range form.Columns {
		if !slices.Contains(names, name) {
			return fmt.Sprintf("returns no column %s: name the column, as in SELECT … AS %[1]s / 缺少该列：请用 AS 命名", name)
		}
	}
	return ""
}

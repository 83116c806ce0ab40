package postgres

// This file checks the adapter's tables, the rights and the region's statements.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"gongji/adapters/internal/sqlcore"
)

// ErrSetup: the database, the tables or the region's statements are not as they must be. Its text says what to change.
var ErrSetup = errors.New("postgres: the core system's database")

// Check implements sqlcore.Region. Each statement must be prepared without an error, have the right parameters and
// columns, and change nothing when no account is given.
func (t *tx) Check(ctx context.Context, trial func(do func() error) error) ([]string, error) {
	all, err := t.checkTables(ctx)
	if err != nil || len(all) > 0 || t.d.accounts == nil {
		return all, err
	}
	for _, form := range sqlcore.StatementForms(t.d.accounts.hasPremiums()) {
		err = trial(func() error {
			wrong, failed := t.checkStatement(ctx, form)
			if len(wrong) > 0 {
				sql, _ := t.d.accounts.statement(form.Field)
				all = slices.Concat(all, wrong, sqlcore.ExplainPunctuation("adapter.postgres."+form.Field, sql))
			}
			return failed
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (t *tx) checkTables(ctx context.Context) ([]string, error) {
	const noSchema = "3F000"
	schema := t.d.o.Schema
	var at int
	err := t.queryRow(ctx, fillIn(schema, "select coalesce(max(version), 0) from {schema}.migration"), nil, &at)
	code := codeOf(err)
	switch {
	case code == noSchema, code == codeNoTable:
		return sqlcore.CheckVersion(schema, 0, version), nil
	case code == codeRights:
		return []string{t.d.missingRights()}, nil
	case err != nil:
		return nil, err
	case at != version:
		return sqlcore.CheckVersion(schema, at, version), nil
	}
	tables := []string{"migration", "account", "hold", "act", "movement"}
	var found int
	var may bool
	var unlogged string
	err = t.queryRow(ctx, `select count(*), bool_and(has_table_privilege(oid, 'select') and
		has_table_privilege(oid, 'insert') and has_table_privilege(oid, 'update')),
		coalesce(string_agg(oid::regclass::text, ', ') filter (where relpersistence <> 'p'), '')
		from pg_class where relnamespace = to_regnamespace($1) and relname = any(string_to_array($2, ','))`,
		[]any{schema, strings.Join(tables, ",")}, &found, &may, &unlogged)
	switch {
	case err != nil:
		return nil, err
	case found < len(tables):
		return []string{sqlcore.ExplainDropped(schema)}, nil
	case !may:
		return []string{t.d.missingRights()}, nil
	case unlogged != "":
		return []string{"the adapter " + notDurable(unlogged)}, nil
	}
	return nil, nil
}

// risksSQL needs no list of standbys, because a commit waits for those that are named. A database may hide pg_settings.
const risksSQL = `select coalesce(string_agg(format('%s = %L', name, setting), ', ' order by name), '')
	from (values ('fsync', 'off'), ('full_page_writes', 'off'), ('synchronous_commit', 'local'),
		('synchronous_standby_names', '')) risk (name, setting)
	where current_setting(name) = setting`

// ReadRisks implements sqlcore.Region.
func (t *tx) ReadRisks(ctx context.Context) (string, error) {
	var risks string
	err := t.queryRow(ctx, risksSQL, nil, &risks)
	return risks, err
}

func notDurable(tables string) string {
	return "writes to " + tables + ", but an unlogged or foreign table can lose a committed change: use an ordinary " +
		"table (ALTER TABLE … SET LOGGED) / 无日志表或外部表可能丢失已提交的变更：请改用普通表"
}

func (d *database) missingRights() string {
	return fmt.Sprintf("the gateway's user %s has no permission to use the adapter's tables: run `gateway core "+
		"migrate` again, or grant usage on schema %s and select, insert, update on its tables",
		d.pool.Config().ConnConfig.User, d.o.Schema)
}

func (t *tx) checkStatement(ctx context.Context, form sqlcore.StatementForm) ([]string, error) {
	sql, parameters := t.d.accounts.statement(form.Field)
	encoded, err := t.encodeStatement(sql)
	if err = cmp.Or(err, t.flush(ctx)); err != nil { // the trial's savepoint must exist
		return nil, err
	}
	description, err := t.pg.Prepare(ctx, "", encoded, nil)
	if err != nil {
		return explainFailure(form.Field, sql, err)
	}
	if wrong := checkForm(form, description); len(wrong) > 0 {
		return wrong, nil
	}
	parameters.Store(int64(len(description.ParamOIDs)))
	hasPlan, wasRejected := t.d.accounts.rejected.Load(form.Field)
	if !wasRejected {
		return t.tryWithoutAccount(ctx, form, sql)
	}
	// Each further trial would leave an error in the server's log. Planning the statement checks its privileges too.
	if hasPlan == true {
		t.Exec("explain "+encoded, form.Trial[:parameters.Load()]...)
	}
	return explainFailure(form.Field, sql, t.flush(ctx))
}

// mayCall matches every CALL statement, also behind a comment.
var mayCall = regexp.MustCompile(`(?i)\bcall\b`)

// explainFailure returns err itself unless it is the statement's fault.
func explainFailure(field, sql string, err error) ([]string, error) {
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok && !isTransient(refused.Code) {
		return []string{explainError(field, sql, refused)}, nil
	}
	return nil, err
}

// explainError says what PostgreSQL has against a statement, and where.
func explainError(field, sql string, e *pgconn.PgError) string {
	text := fmt.Sprintf("adapter.postgres.%s: %s (SQLSTATE %s)", field, e.Message, e.Code)
	if at := []rune(sql); e.Position > 0 && int(e.Position) <= len(at) {
		const shown = 40
		rest := at[e.Position-1:]
		text += fmt.Sprintf(", at %q", string(rest[:min(len(rest), shown)]))
	}
	if e.Hint != "" {
		text += ". " + e.Hint
	}
	if e.Code == codeNoTable {
		text += `: name the schema, and put a name with capital letters in double quotes, as in yb."Insured"`
	}
	if e.Code == codeRights {
		text += ": " + sqlcore.GrantPrivileges
	}
	return text
}

func checkForm(form sqlcore.StatementForm, d *pgconn.StatementDescription) []string {
	field, least, most := form.Field, form.Least, form.Most
	var all []string
	add := func(format string, args ...any) {
		all = append(all, "adapter.postgres."+field+" "+fmt.Sprintf(format, args...))
	}
	types := pgtype.NewMap()
	name := func(oid uint32) string {
		if t, ok := types.TypeForOID(oid); ok {
			return t.Name
		}
		return fmt.Sprintf("type %d", oid)
	}
	if n := len(d.ParamOIDs); n < least || n > most {
		add("has %d parameters: it can use $1 to $%d, and must use the first %d", n, most, least)
	} else if form.Amount > 0 && d.ParamOIDs[form.Amount-1] != pgtype.Int8OID {
		add("uses $%d as %s, but $%[1]d is an integer amount in fen: write $%[1]d::bigint, or $%[1]d::bigint "+
			"/ 100.0 if the table stores yuan",
			form.Amount, name(d.ParamOIDs[form.Amount-1]))
	}
	has := map[string]bool{}
	for _, f := range d.Fields {
		has[f.Name] = true
		if sqlcore.IsFenColumn(f.Name) &&
			!slices.Contains([]uint32{pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID}, f.DataTypeOID) {
			add("returns %s as %s, but it must be an integer amount in fen: write (%s * 100)::bigint AS %s if the table "+
				"stores yuan",
				f.Name, name(f.DataTypeOID), f.Name, f.Name)
		}
	}
	for _, c := range form.Columns {
		if has[c] {
			continue
		}
		if field == sqlcore.FieldAccount {
			add("returns no column %s: name the column, as in SELECT … AS %s", c, c)
		} else {
			add("returns no column %s: end the query with RETURNING … AS %s to return the new balance in fen", c, c)
		}
	}
	return all
}

// tryWithoutAccount runs a statement for no account. It has to find and change nothing.
func (t *tx) tryWithoutAccount(ctx context.Context, form sqlcore.StatementForm, sql string) ([]string, error) {
	field := form.Field
	rows, err := t.QueueStatement(ctx, field, form.Trial...)(ctx)
	refused, ok := errors.AsType[*pgconn.PgError](err)
	switch {
	case ok && (refused.Code == codeNotNull || refused.Code == codeForeign), // the region's own tables refuse nobody
		field == sqlcore.FieldPayPremium && t.d.Explain(err).Class.IsRejection(): // for example, of its year
		t.d.accounts.rejected.Store(field, !mayCall.MatchString(sql))
		return nil, nil
	case field == sqlcore.FieldPayPremium && err == nil: // a new row has no account to compare
	case len(rows) > 0, ok && refused.Code == codeCheck:
		return []string{"adapter.postgres." + field + " " + sqlcore.AffectsEveryAccount}, nil
	case ok && isClass(refused.Code, classData): // the message quotes a value of the table
		return []string{fmt.Sprintf("adapter.postgres.%s fails on a row: %s", field, describeError(err))}, nil
	case err != nil:
		return explainFailure(field, sql, err)
	}
	var unsafe string
	if err = t.queryRow(ctx, notDurableSQL, nil, &unsafe); err != nil || unsafe == "" {
		return nil, err
	}
	return []string{"adapter.postgres." + field + " " + notDurable(unsafe)}, nil
}

// notDurableSQL names the unlogged and foreign tables among those that this transaction has locked for writing and
// their partitions.
const notDurableSQL = `with written as (
		select relation from pg_locks where pid = pg_backend_pid() and mode = 'RowExclusiveLock' and relation is not null)
	select coalesce(string_agg(oid::regclass::text, ', '), '') from pg_class
	where (relpersistence = 'u' and relkind = 'r' or relkind = 'f') and oid = any(array(
		select relation from written union select relid::oid from written, pg_partition_tree(relation)))`

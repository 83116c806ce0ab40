package sqlcore

// This file checks the database before the adapter serves, so that a wrong setting is found at the start and not by a
// payment. The probe repeats that check.

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"gongji/adapters"
	"gongji/internal/bilingual"
)

// Probe reports whether the database can take money now: the server is the primary, the tables, rights and statements
// pass the check of the start, and a commit reaches the synchronous standbys. It moves no money.
func (c *Core) Probe(ctx context.Context) error {
	err := c.checkDatabase(ctx, TxProbe)
	if fault := c.statementsFault.Load(); err == nil && fault != nil && !c.statementsTested.Load() {
		err = fault
	}
	return c.asUnavailable(err)
}

// DescribeRisks names the settings with which the database could lose confirmed commits at the last probe. They fail no
// probe, because a server may replicate in a way that has no such setting.
func (c *Core) DescribeRisks() string {
	risks, _ := c.risks.Load().(string)
	return risks
}

func (c *Core) asUnavailable(err error) error {
	if err == nil || errors.Is(err, adapters.ErrUnavailable) {
		return err
	}
	return fmt.Errorf("%w: %w", adapters.ErrUnavailable, bilingual.JoinedError(c.describe(err)))
}

// ensureReady checks a database that has not passed the check yet.
func (c *Core) ensureReady(ctx context.Context) error {
	if c.checked.Load() {
		return nil
	}
	err := c.checkDatabase(ctx, TxCheck)
	if err == nil {
		c.checked.Store(true)
	}
	return err
}

var errLogin = errors.New("rejected the connection")

var errCheckLogin = bilingual.Errorf("check the user, the password and the database in the connection file",
	"请检查连接文件中的用户名、密码和数据库名")

// checkDatabase checks tables and statements. An error that is not ErrSetup may be temporary.
func (c *Core) checkDatabase(ctx context.Context, kind TxKind) error {
	err := c.transact(ctx, kind, func(t *tx) error {
		wrong, failed := t.Check(ctx, func(do func() error) error { return t.withTrial(ctx, do) })
		if len(wrong) > 0 {
			return fmt.Errorf("%w is not ready:\n  %w", c.o.ErrSetup, bilingual.JoinedError(strings.Join(wrong, "\n  ")))
		}
		if failed != nil {
			return failed
		}
		risks, failed := t.ReadRisks(ctx)
		c.risks.Store(risks)
		return failed
	})
	if rejected, ok := errors.AsType[*SQLError](err); ok {
		return rejected.ExplainUnsupported(c.o.ErrSetup)
	}
	if why := c.o.Explain(err).Login; why != "" {
		return fmt.Errorf("%w %w: %s: %w", c.o.ErrSetup, errLogin, why, errCheckLogin)
	}
	return withoutEffect(err)
}

// CheckVersion returns what is wrong if the adapter's tables do not have the version that the program supports.
// Missing tables have the version 0.
func CheckVersion(schema string, found, supported int) []string {
	switch {
	case found < supported:
		return []string{fmt.Sprintf("the adapter's tables in schema %s are missing or outdated: run `gateway core "+
			"migrate --config FILE --owner FILE` / 适配器的表不存在或版本过旧：请执行该命令", schema)}
	case found > supported:
		return []string{fmt.Sprintf("the adapter's tables in schema %s were created by a newer program (version %d, but "+
			"this program supports %d): upgrade this node / 表由更新的程序创建：请升级本节点", schema, found, supported)}
	}
	return nil
}

// ExplainDropped is the message for a schema that lacks some of the adapter's tables.
func ExplainDropped(schema string) string {
	return fmt.Sprintf("some of the adapter's tables in schema %s were dropped: restore them together with "+
		"the accounts / 适配器的部分表已被删除：请与账户表一并恢复", schema)
}

// AffectsEveryAccount describes a statement that found or changed a row although it was given no account.
const AffectsEveryAccount = "affects rows even for an account that does not exist: its WHERE must compare the " +
	"account with $1 / 对不存在的账户也有效果：WHERE 必须用 $1 比较账户"

var (
	quotedOrComment = regexp.MustCompile(`(?s)'[^']*'|"[^"]*"|\x60[^\x60]*\x60|--[^\n]*|/\*.*?\*/`)
	widePunctuation = regexp.MustCompile(`[‘’“”\x{a0}\x{3000}-\x{301f}\x{ff01}-\x{ff5e}]`)
)

// ExplainPunctuation names the first character of a Chinese input method in a statement that has failed, if there is
// one. A database reads it as a part of a name, and reports a later word. It can also be a part of a real name, so it
// is no fault in a statement that works.
func ExplainPunctuation(key, sql string) []string {
	found := widePunctuation.FindString(quotedOrComment.ReplaceAllString(sql, ""))
	if found == "" {
		return nil
	}
	return []string{fmt.Sprintf("%s: the query has the character %s(%U): use ASCII punctuation and spaces / "+
		"语句中含有字符 %[2]s(%[3]U)：请改用半角标点和空格", key, found, []rune(found)[0])}
}

// StatementForm is what a statement of the region must look like.
type StatementForm struct {
	Field       string
	Least, Most int      // parameters
	Columns     []string // that it must return
	Amount      int      // the parameter with the amount; 0 if the statement only reads
	Trial       []any    // arguments that match no account
}

// StatementForms returns the forms of the three statements for accounts, and optionally of the two for premiums.
func StatementForms(premiums bool) []StatementForm {
	forms := []StatementForm{
		{FieldAccount, 1, 2, []string{"account", "name", "scheme", "status", "balance"}, 0, []any{nil, nil}},
		{FieldTake, 2, 4, []string{"balance"}, 2, []any{nil, 1, nil, nil}},
		{FieldGive, 2, 4, []string{"balance"}, 2, []any{nil, 1, nil, nil}},
	}
	if !premiums {
		return forms
	}
	trial := []any{nil, "2100", adapters.PremiumResident, 1, nil}
	return append(forms,
		StatementForm{FieldPremiumPaid, 3, 3, nil, 0, trial}, StatementForm{FieldPayPremium, 4, 5, nil, 4, trial})
}

// IsFenColumn reports whether a column must be a whole number in the database too: fen, and never yuan with a point.
func IsFenColumn(name string) bool {
	return name == "balance" || name == "held" || name == "opening" || name == "credited" || name == ColumnDue
}

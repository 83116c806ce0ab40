package sqlcore

// This file registers premiums with the region's statements. The region's own tables say what is paid, because people
// also pay in other ways. The adapter stores only the response to each reference.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"gongji/adapters"
)

var (
	_ adapters.Premiums      = (*Core)(nil)
	_ adapters.PremiumFinder = (*Core)(nil)
)

// ColumnDue is the optional column of premium_paid with what a person owes. A statement that has it also returns
// unpaid premiums, and needs the column paid. A Row therefore has it even if it is NULL, as an empty text.
const ColumnDue = "due_fen"

// actPremium has the purpose, the year and the digest of the account as its subject.
const actPremium actKind = "premium"

// premium has its year as text, which fits a column of any type.
type premium struct{ account, year, purpose string }

func (p premium) subject() string {
	if p.account == "" {
		return p.purpose + "/" + p.year + "/"
	}
	return p.purpose + "/" + p.year + "/" + shortDigest(p.account)
}

func (t *tx) isPaid(ctx context.Context, p premium) (bool, error) {
	rows, err := t.QueueStatement(ctx, FieldPremiumPaid, p.account, p.year, p.purpose)(ctx)
	if err != nil {
		return false, err
	}
	return hasPaidRow(rows)
}

func hasPaidRow(rows []Row) (bool, error) {
	for _, row := range rows {
		if _, hasDue := row[ColumnDue]; !hasDue {
			return true, nil
		}
		paid, err := strconv.ParseBool(row["paid"])
		if err != nil {
			return false, &StatementError{FieldPremiumPaid, "returns due_fen, so it must also return paid as true or " +
				"false / 返回 due_fen 时，还须返回取值为真或假的 paid 列"}
		}
		if paid {
			return true, nil
		}
	}
	return false, nil
}

// PremiumPaid reports whether the region's tables have a premium as paid. Without the statements for premiums, it
// returns adapters.ErrUnsupported.
func (c *Core) PremiumPaid(ctx context.Context, p adapters.Person, purpose string, year int) (bool, error) {
	found, err := c.FindPremium(ctx, p, purpose, year)
	return found.Paid, err
}

// FindPremium is PremiumPaid with the amount that the region's statement returns in ColumnDue.
func (c *Core) FindPremium(ctx context.Context, p adapters.Person, purpose string, year int) (adapters.Premium, error) {
	if !c.o.Premiums {
		return adapters.Premium{}, adapters.ErrUnsupported
	}
	if !adapters.ValidPremium(purpose, year) {
		return adapters.Premium{}, refuse(adapters.ReasonInvalid)
	}
	var rows []Row
	var refused error
	err := c.runRead(ctx, TxLookup, func(t *tx) error {
		f, failed := t.queuePerson(ctx, p)(ctx)
		if refused = failed; adapters.ReasonOf(failed) != "" {
			return nil
		}
		if failed == nil {
			rows, failed = t.QueueStatement(ctx, FieldPremiumPaid, f.name, strconv.Itoa(year), purpose)(ctx)
		}
		return failed
	})
	if err = cmp.Or(err, refused); err != nil {
		return adapters.Premium{}, err
	}
	found, err := parsePremium(rows)
	if err != nil {
		return adapters.Premium{}, fmt.Errorf("%w: %s", adapters.ErrPremiumDue, c.describe(err))
	}
	return found, nil
}

func parsePremium(rows []Row) (adapters.Premium, error) {
	paid, err := hasPaidRow(rows)
	switch {
	case err != nil, paid, len(rows) == 0:
		return adapters.Premium{Paid: paid}, err
	case len(rows) > 1:
		return adapters.Premium{}, &StatementError{
			FieldPremiumPaid, "returned several amounts for one premium: return one row / 同一笔保费返回了多个金额：请只返回一行",
		}
	case rows[0][ColumnDue] == "":
		return adapters.Premium{}, nil
	}
	due, err := rows[0].number(FieldPremiumPaid, ColumnDue, true)
	return adapters.Premium{HasDue: true, Due: due}, err
}

// PayPremium registers a premium in the region's tables. If they do not accept it, the reason is adapters.ReasonClosed.
// Without the statements for premiums, it returns adapters.ErrUnsupported.
func (c *Core) PayPremium(
	ctx context.Context, call adapters.Call, p adapters.Person, purpose string, year int, amount int64,
) error {
	if !c.o.Premiums {
		return adapters.ErrUnsupported
	}
	if !adapters.ValidRef(call.Ref) || !adapters.ValidAmount(amount) || !adapters.ValidPremium(purpose, year) {
		return refuse(adapters.ReasonInvalid)
	}
	var a act
	err := c.run(ctx, TxDurable, func(t *tx) error {
		a = act{kind: actPremium, ref: call.Ref, amount: amount, notAfter: call.NotAfter, state: actDone}
		return t.payPremium(ctx, &a, p, premium{year: strconv.Itoa(year), purpose: purpose})
	})
	return cmp.Or(err, a.outcome())
}

// payPremium writes the response into a. In a retry, a person who cannot be found is not compared.
func (t *tx) payPremium(ctx context.Context, a *act, who adapters.Person, p premium) error {
	t.Lock(a.ref)
	clock := t.queueClock()
	known, err := t.readAct(ctx, a.kind, a.ref)
	if err != nil {
		return err
	}
	f, unknown := t.queuePerson(ctx, who)(ctx)
	if unknown != nil && adapters.ReasonOf(unknown) == "" {
		return unknown
	}
	p.account = f.name
	if a.subject = p.subject(); known.state != actNone {
		a.state, a.reason = known.state, known.reason
		if known.amount != a.amount ||
			!strings.HasPrefix(known.subject, a.subject) && !strings.HasPrefix(a.subject, known.subject) {
			a.refuse(adapters.ReasonConflict)
		}
		return nil
	}
	now, err := clock(ctx)
	if err == nil && isLate(now, a.notAfter) {
		err = refuse(adapters.ReasonLate)
	}
	if err = cmp.Or(err, unknown); err == nil {
		err = t.registerPremium(ctx, a, f, p)
	}
	if reason := adapters.ReasonOf(err); reason != "" {
		a.refuse(reason)
	} else if err != nil {
		return err
	}
	return t.writeAct(ctx, a)
}

func (t *tx) registerPremium(ctx context.Context, a *act, f coreAccount, p premium) error {
	if _, err := t.lockAccountRow(ctx, p.account); err != nil {
		return err
	}
	switch paid, err := t.isPaid(ctx, p); {
	case err != nil:
		return err
	case paid:
		return refuse(adapters.ReasonPaid)
	case f.Status != adapters.StatusNormal:
		return refuse(adapters.ReasonStatus)
	case p.purpose == adapters.PremiumResident && f.Scheme != adapters.SchemeResident:
		return refuse(adapters.ReasonScheme)
	}
	err := t.withSavepoint(ctx, func() error { return t.storePremium(ctx, a, p) })
	_, wrong := errors.AsType[*StatementError](err)
	if !wrong && !t.c.classify(err).IsRejection() {
		return err
	}
	if paid, failed := t.isPaid(ctx, p); paid || failed != nil { // another program was quicker
		return cmp.Or(failed, refuse(adapters.ReasonPaid))
	}
	t.c.o.Logger.ErrorContext(ctx, "the core system's database did not accept a premium; its money is returned",
		slog.String("reference", a.ref), slog.String("cause", t.c.describe(err)))
	return refuse(adapters.ReasonClosed)
}

// storePremium runs the region's statement, and verifies that it was this statement that registered the premium.
func (t *tx) storePremium(ctx context.Context, a *act, p premium) error {
	rows, err := t.QueueStatement(ctx, FieldPayPremium, p.account, p.year, p.purpose, a.amount, a.ref)(ctx)
	t.queueTriggers()
	paid := false
	if err == nil && len(rows) == 1 {
		paid, err = t.isPaid(ctx, p)
	}
	if err == nil && !paid {
		return &StatementError{FieldPayPremium, "did not write exactly one row that premium_paid finds: correct the " +
			"two queries / 未恰好写入一行可由 premium_paid 查到的记录：请修改这两条语句"}
	}
	return err
}

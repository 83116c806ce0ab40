package check

// This file compares the core systems' own tables with the gateway (I-9). The accounts and movements of an outside core
// system are added to its region's audit, so that all checks treat them like those of the embedded account store.

import (
	"cmp"
	"context"
	"errors"

	"gongji/gateway/client"
)

// Audit visits a region's audit, with the accounts, movements and holds of its outside core system if it has one.
func (f Federation) Audit(ctx context.Context, region string, visit func(line client.AuditLine) error) error {
	return (&auditJoin{region: region, visit: visit, report: &Report{}}).read(ctx, f)
}

// auditJoin joins a region's audit with its core system's book while the audit is read.
type auditJoin struct {
	region string
	visit  func(line client.AuditLine) error
	report *Report
	payers map[string]string // see checkRun

	book        *CoreBook
	accounts    map[string]string  // the core system's account, by the gateway's name for the payer
	owners      map[string]string  // the reverse
	givers      map[string]string  // the gateway's name for the payer, by grant
	withoutCore []client.AuditLine // holds that the core system does not know
}

func (j *auditJoin) read(ctx context.Context, f Federation) error {
	readBook := f.Cores[j.region]
	if readBook == nil {
		return f.Source.Audit(ctx, j.region, j.visit)
	}
	var err error
	if j.book, err = readBook(ctx); err != nil {
		return err
	}
	j.accounts, j.owners, j.givers = map[string]string{}, map[string]string{}, map[string]string{}
	return f.Source.Audit(ctx, j.region, func(line client.AuditLine) error {
		switch {
		case line.Grant != nil:
			j.completeGrant(line.Grant)
		case line.Hold != nil:
			h, payer := line.Hold, line.Hold.Account
			if !j.book.completeHold(h) {
				j.withoutCore = append(j.withoutCore, line)
				return nil
			}
			if h.CoreState == released { // If two records of a person are merged, such a hold keeps the old name.
				payer = cmp.Or(j.givers[h.GrantID], payer)
			}
			if !h.Unattributed {
				j.checkOwner(h.ID, h.GrantID, payer, h.Account)
			}
		case line.End != nil:
			return j.finishRegion(line)
		}
		return j.visit(line)
	})
}

// completeGrant adds what the core system holds of a virtual limit.
func (j *auditJoin) completeGrant(g *client.AuditGrant) {
	if known := j.book.holds[g.ID]; known != nil && g.Account != "" {
		j.checkOwner(g.ID, g.ID, g.Account, known.account)
		g.Account, g.Reserved = known.account, known.open()
	}
	j.givers[g.ID] = g.Payer
	g.Payer = "" // the core system has other names for accounts, so checkOwner replaces checkPayer
}

// checkOwner checks that a payer has one account, which nobody else uses and which belongs to the person for whom the
// platform made the grant.
func (j *auditJoin) checkOwner(id, grant, payer, account string) {
	if j.accounts[payer] == "" && j.owners[account] == "" {
		j.accounts[payer], j.owners[account] = account, payer
	}
	if j.accounts[payer] != account {
		j.report.addFailure(CoreTables, "%s is on account %s of %s, but its payer has a different account", id, account,
			j.region)
	} else if told := j.payers[grant]; told != "" && told != digestNumber(j.book.numbers[account]) {
		j.report.addFailure(CoreTables, "%s is on account %s of %s, whose owner did not give grant %s", id, account,
			j.region, grant)
	}
}

// finishRegion visits the accounts and movements, the holds that the core system does not know, and the audit's end.
func (j *auditJoin) finishRegion(end client.AuditLine) error {
	var err error
	for _, a := range j.book.accounts {
		a.Region = j.region
		err = errors.Join(err, j.visit(client.AuditLine{Account: a}))
	}
	for i := range j.book.movements {
		err = errors.Join(err, j.visit(client.AuditLine{Movement: &j.book.movements[i]}))
	}
	for _, line := range j.withoutCore {
		if known := j.accounts[line.Hold.Account]; known != "" {
			line.Hold.Account = known
		}
		err = errors.Join(err, j.visit(line))
	}
	end.End.Accounts, end.End.Movements = len(j.book.accounts), len(j.book.movements)
	return errors.Join(err, j.visit(end))
}

// checkPayer checks that the holds of a grant are on its payer's account.
func (b *regionBooks) checkPayer(g *client.AuditGrant, holds []*client.AuditHold) {
	for _, h := range holds {
		if g.Payer != "" && h.Amount > 0 && h.Account != g.Payer {
			b.report.addFailure(CoreTables, "hold %s is on account %s, but grant %s belongs to account %s",
				h.ID, h.Account, g.ID,
				g.Payer)
		}
	}
}

// checkCoreTables checks that the movements and the balance of an account are those that the gateway has recorded.
// Refunds that went to suspense items must not be on the account.
func (b *regionBooks) checkCoreTables(id string, a *account) {
	moved := map[string]holdSums{}
	for _, m := range a.movements {
		if sums := moved[subjectOf(m.Ref)]; sums.add(m.Kind, m.Amount) {
			moved[subjectOf(m.Ref)] = sums
		}
	}
	balance, onHold := a.Opening+a.Credits, int64(0)
	compare := func(subject string, open, taken, returned int64) {
		if core := moved[subject]; core.open() != open || core.taken != taken || core.returned != returned {
			b.report.addFailure(CoreTables, "%s on account %s of %s: the gateway has %d fen held, %d captured and %d "+
				"refunded, but the core system has %d, %d and %d", subject, id, b.region, open, taken, returned, core.open(),
				core.taken, core.returned)
		}
		delete(moved, subject)
		balance, onHold = balance-taken+returned, onHold+open
	}
	for _, g := range a.reserves {
		compare(g.ID, g.Reserve, 0, 0)
	}
	for _, h := range a.holds {
		open := int64(0)
		if h.State == placed || h.State == inDoubt {
			open = h.Amount
		}
		compare(h.ID, open, h.Captured, h.Refunded-h.Suspense())
	}
	for unknown := range moved {
		compare(unknown, 0, 0, 0)
	}
	if a.Balance != balance || a.Held != onHold {
		b.report.addFailure(CoreTables, "account %s of %s has %d fen with %d held, but the gateway's records give %d and %d",
			id, b.region, a.Balance, a.Held, balance, onHold)
	}
}

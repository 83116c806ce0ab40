package check

// This file counts what an old system had paid towards the annual quota of an account (I-7, R-38).

import (
	"slices"
	"time"

	"gongji/gateway/client"
)

// importedUse has the imported wallets, and the imported grants that had used some of their payer's quota.
type importedUse struct {
	byGrant map[string]*client.AuditImported
	byPayer map[string][]*client.AuditImported // empty for a core system, which has other names for accounts
	wallets map[string]time.Time               // when each was imported or last corrected
}

func (u *importedUse) addGrant(g *client.AuditGrant) {
	if g.Imported == nil {
		return
	}
	if u.byGrant == nil {
		u.byGrant, u.byPayer = map[string]*client.AuditImported{}, map[string][]*client.AuditImported{}
		u.wallets = map[string]time.Time{}
	}
	if g.Wallet {
		u.wallets[g.ID] = g.Imported.At
	}
	if g.Imported.QuotaUsed == 0 {
		return
	}
	if u.byGrant[g.ID] = g.Imported; g.Payer != "" {
		u.byPayer[g.Payer] = append(u.byPayer[g.Payer], g.Imported)
	}
}

// listOf returns the imports that are known to belong to an account.
func (u *importedUse) listOf(a *account) []*client.AuditImported {
	list := slices.Clone(u.byPayer[a.Account])
	for _, h := range a.holds {
		if old := u.byGrant[h.GrantID]; old != nil && !slices.Contains(list, old) {
			list = append(list, old)
		}
	}
	return list
}

// sumImported returns the imported use that a hold has to respect. A wallet's money was checked when it was added.
func (a *account) sumImported(list []*client.AuditImported, h *client.AuditHold) int64 {
	var sum int64
	for _, old := range list {
		if old.BenefitYear == h.Year && old.At.Before(h.CheckedAt) && !a.isWallet(h.GrantID) {
			sum += old.QuotaUsed
		}
	}
	return sum
}

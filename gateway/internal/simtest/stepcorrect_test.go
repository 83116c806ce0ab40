package simtest_test

// This file plays an agency that imports wrong values of a binding, and corrects them.

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
)

// importRejectedRow sends a row with a remainder that no account has, and with its spending in fen.
func (s *swarm) importRejectedRow(b *binding, row admin.GrantRow) {
	row.Funding, row.WalletLeft = client.FundingVirtualLimit, "9000000.00"
	row.UsedYear, row.QuotaUsed = formatYuan(100*parseFen(row.UsedYear)), ""
	status, _, err := s.importOnce(b.payer.home.machines[0], row)
	s.tell("a wrong row of %s is sent: %d %v", b.payer, status, err)
}

// correctImport sends other amounts for an imported row, or ends it. The request is repeated after a restore.
func (s *swarm) correctImport() error {
	isImported := func(b *binding) bool { return b.imported != nil && b.isLive() }
	if !slices.ContainsFunc(s.bindings, isImported) {
		if err := s.importGrant(); err != nil {
			return err
		}
		if err := s.createPayment(); err != nil && !errors.Is(err, errNoEffect) {
			return err
		}
	}
	return withOne(s, s.bindings, isImported, func(b *binding) error {
		row, used := *b.imported, s.drawAmount()
		row.UsedYear, row.AnnualLimit = formatYuan(used), formatYuan(used+s.drawAmount())
		if row.QuotaUsed = formatYuan(s.drawAmount()); b.isWallet {
			row.WalletLeft = formatYuan(int64(s.dice.IntN(4)) * s.drawAmount())
		}
		wasEmptyWallet := b.imported.AnnualLimit == ""
		if wasEmptyWallet { // Its funding cannot be corrected, so the grant is ended.
			row.Funding, row.WalletLeft = client.FundingVirtualLimit, "0.00"
		}
		if s.oneIn(4) || wasEmptyWallet {
			row.Status, b.reasons[client.EndPayerRevoked] = client.GrantRevoked, true
		}
		r := newRequest(b.payer.home, http.MethodPost, admin.GrantRowsPath, row, func(g *client.Grant) {
			if s.tell("%s is corrected: %s, wallet %s", g.GrantID, row.Status, row.WalletLeft); g.GrantID == b.id() {
				b.status, b.mustEnd = g.Status, b.mustEnd || row.Status == client.GrantRevoked
			}
		})
		r.once = func(m *machine, _, _, _ string) (int, string, error) { return s.correctOnce(m, row) }
		b.funding[r], b.imported = max(0, parseFen(row.WalletLeft)-parseFen(b.imported.WalletLeft)), nil
		return s.sendPrepared(r)
	})
}

// correctOnce approves and applies the change that a dry run finds.
func (s *swarm) correctOnce(m *machine, row admin.GrantRow) (int, string, error) {
	var out admin.GrantResults
	err := m.askAdmin(http.MethodPost, admin.GrantRowsPath,
		s.encode(admin.GrantRows{DryRun: true, Correct: true, Rows: json.RawMessage(s.encode([]admin.GrantRow{row}))}), &out)
	if err != nil {
		return 0, "", err
	}
	if change := out.Results[0].Change; change != nil {
		return s.importOnce(m, row, *change)
	}
	return http.StatusConflict, s.encode(client.Problem{Code: out.Results[0].State, Outcome: client.OutcomeNone}), nil
}

package countrytest

// This file runs a country that has a clearing center.

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// NameCenter publishes a directory that names the center of an epoch.
func (w *Country) NameCenter(code federation.Region, epoch int) {
	w.AddAlias(code, federation.CenterAlias(epoch))
	w.PublishDirectory()
}

// WithCenter starts regions whose first one is the center, five minutes before the cut-off of December 1999.
func WithCenter(t *testing.T, codes []federation.Region, test func(*Country)) {
	t.Helper()
	Run(t, codes, func(w *Country) {
		for _, code := range codes {
			p := federation.BankAliasPrefixes(code)
			w.AddAlias(code, p[0]+AccountOf(code), p[1]+"测试医保基金", p[2]+"测试银行")
		}
		w.NameCenter(codes[0], 1)
		w.Work(codes...)
		test(w)
	})
}

// Work lets regions do their work with the center once, and ignores what fails.
func (w *Country) Work(codes ...federation.Region) {
	for _, code := range codes {
		_ = w.Regions[code].Center().Work(w.T.Context(), true)
	}
}

// Settle passes the cut-off, and lets regions work until a settlement is final everywhere. The center comes first.
func (w *Country) Settle(codes ...federation.Region) {
	PassTime(10 * time.Minute)
	w.Work(codes...)
	w.Work(codes...)
}

// ReadMembership returns what a region has stored about its center.
func (w *Country) ReadMembership(at federation.Region) ledger.Membership {
	w.T.Helper()
	m, err := leader.ReadState(w.T.Context(), w.Regions[at].Log, w.Regions[at].Ledger, ledger.View.Membership)
	w.Must(err)
	return m
}

// ForgeBook lets the center change its own book, as only a dishonest one would.
func (w *Country) ForgeBook(deposits ...ledger.Deposit) {
	w.Put(Beijing, &ledger.AddDeposits{Epoch: w.ReadMembership(Beijing).Epoch, Deposits: deposits})
}

// ReadDeposit returns a region's deposit of a day with a peer.
func (w *Country) ReadDeposit(at, peer federation.Region, day date.Date) ledger.Deposit {
	w.T.Helper()
	d, err := leader.ReadState(w.T.Context(), w.Regions[at].Log, w.Regions[at].Ledger,
		func(v ledger.View) (*ledger.OwnDeposit, error) { return v.OwnDeposit(peer, ledger.DepositID{Day: day}) })
	w.Must(err)
	return d.Deposit
}

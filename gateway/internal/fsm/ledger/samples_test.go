package ledger_test

import (
	"fmt"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

func sampleTime(n int64) time.Time { return time.UnixMicro(1_764_000_000_000_000 + n).UTC() }

func sampleHash(b byte) [32]byte { return [32]byte(bytesOf(b, 32)) }

func sampleRequest() ledger.Request {
	signed := sampleSigned()
	return ledger.Request{"platform", "request", sampleHash(1), &signed, &ledger.ResolvedDigest{sampleHash(2)}}
}

func sampleClosing() ledger.Closing {
	return ledger.Closing{
		ledger.ClosedNotPaid, "H1", "bill", code.InvalidRegion, "/field", "message", "说明", 5, sampleTime(1), 7,
	}
}

func sampleSigned() access.RequestAuth {
	asked := sampleSignedRequest().Request
	return access.RequestAuth{
		Key: "k-1", At: sampleTime(50), Nonce: [16]byte(bytesOf(11, 16)), Attempt: 9,
		Request: &asked,
	}
}

func samplePlatform() access.PlatformKey {
	return access.PlatformKey{
		ID: "k-1", Platform: "hospital", Region: "110000", Public: []byte("public"),
		Roles: []string{"read", "payments"}, Rate: 50, From: sampleTime(51), Until: sampleTime(52), CertDigest: "digest",
		CertSubject: "CN=hospital",
		National:    &access.Dialect{Scalars: "strings", Timestamp: "unix", Switches: []string{"all"}},
		Registered:  sampleTime(53), Revoked: sampleTime(54), Reason: "lost", Institutions: []string{"H1"},
	}
}

func samplePerson() ledger.Person {
	return ledger.Person{
		sampleHash(2), sampleHash(3), []byte("sealed"), "n-new", "110101********0011", "张*", "110000", "token-1",
		&ledger.PersonToken{"token-2", sampleHash(11), sampleHash(12)},
	}
}

func sampleBundle() ledger.PersonBundle {
	return ledger.PersonBundle{[]byte("sealed"), [16]byte(bytesOf(4, 16)), sampleHash(5)}
}

func bytesOf(b byte, n int) []byte {
	out := make([]byte, n)
	for i := range out {
		out[i] = b
	}
	return out
}

func sampleFacts() ledger.Facts {
	return ledger.Facts{
		Known: true, Scheme: 310, Status: 1, Balance: 100, Held: 20, Year: 2026, Opening: 300, Provisional: true,
		Credited: 60, Digest: sampleDigest(),
	}
}

func sampleDigest() *ledger.AccountDigest { return &ledger.AccountDigest{"n-1", "1/2", [32]byte{3}} }

func sampleBill() payment.Bill {
	return payment.Bill{ID: "bill", Total: 500, FundPaid: 300, SelfBorne: 200, OwnPaid: 50}
}

func sampleVerdict() *ledger.Verdict {
	v := &ledger.Verdict{
		Rules: 740_000, Scheme: 310, Status: 1, GrantUsable: true, PairOpen: true, Provisional: true,
		LimitFacts: policy.LimitFacts{
			Amount: 13, Balance: 1, OpenHolds: 2, Opening: 3, Credited: 4, UsedYear: 5, UsedVisit: 6, PaymentLimit: 7,
			GrantAnnualLimit: 8, UsedGrant: 9,
			Terms:    policy.Terms{Share: 6000, Floor: 10, VisitLimit: 11, CarriedOver: true},
			Reserved: true, QuotaCounted: true,
		},
		Given: 12, LimitedBy: code.VisitLimit,
	}
	v.LimitFacts.GrantMonthlyLimit, v.LimitFacts.UsedMonth, v.LimitFacts.CountedPart = 30, 31, 32
	v.LimitFacts.UsedBill = 33
	for i := range v.Limits {
		v.Limits[i] = ledger.LimitAllowance{true, money.Amount(20 + i)}
	}
	return v
}

func sampleTerms() grant.Terms {
	return grant.Terms{
		Relation: "parent", Channel: "counter", ClerkID: "clerk", ScanDigest: "scan",
		Consent:   grant.Consent{Version: "2026-01", Digest: "digest", Signature: "signature"},
		Proofs:    []grant.Proof{{Kind: "household_register", Digest: "d1"}, {Kind: "birth", Digest: "d2"}},
		ValidFrom: 20_000, ValidUntil: 20_365, PerPaymentLimit: 300, AnnualLimit: 1000, Funding: "virtual_limit",
		Limit: 500, MonthlyLimit: 400,
	}
}

func sampleInbound() ledger.InMessage {
	a, b := samplePerson(), samplePerson()
	b.Number = "n-other"
	return ledger.InMessage{
		7, sampleHash(6), [16]byte(bytesOf(7, 16)), []byte("body"), [16]byte(bytesOf(8, 16)), sampleHash(9), &a, &b,
		"not_found",
	}
}

func sampleParcel() ledger.Parcel {
	return ledger.Parcel{
		3, 4, 5, 2, []byte("header"), []byte("signature"), bytesOf(10, 64),
		[]ledger.InMessage{sampleInbound(), {Number: 8}},
		bytesOf(11, 32), "sign-1",
	}
}

// sampleCommands are one of each kind.
func sampleCommands() []state.Command {
	facts := sampleFacts()
	return slices.Concat(sampleArchiveCommands(), bundleCommands(), operatorCommands(), keysCommands(), []state.Command{
		&ledger.Tick{},
		&ledger.CreatePayment{
			sampleRequest(), "p-1", samplePerson(), sampleBundle(), "e_credential", "H1", "hospital", "outpatient", "visit",
			20_001, sampleBill(), 150, true, true, 15 * time.Minute,
			[]ledger.Offer{{"g-1", "110000", "not_found"}, {"g-2", "310000", ""}},
			[]byte("ticket"), "premium", true,
			[]string{"g-2"},
			2027,
			[]ledger.BillShare{{"p-0", 20}},
		},
		&ledger.Confirm{sampleRequest(), "p-1", true, 90},
		&ledger.Cancel{sampleRequest(), "p-1"},
		&ledger.Deliver{"310000", 77, []ledger.Parcel{sampleParcel(), {Epoch: 1}}},
		&ledger.DeliverWithoutHolds{ledger.Deliver{"310000", 77, []ledger.Parcel{sampleParcel()}}},
		&ledger.ResumePayments{},
		&ledger.CoreResult{"h-1", hold.CallHold, "balance", 80, facts, true},
		new(sampleMakeGrant()),
		new(sampleImport()),
		sampleImportGrants(),
		ledger.NewChangeGrant(sampleRequest(), "g-1", grant.Patch{
			ValidFrom: new(date.Date(20_002)), ValidUntil: new(date.Date(20_003)), PerPaymentLimit: new(money.Amount(400)),
			MonthlyLimit: new(money.Amount(500)),
			AnnualLimit:  new(money.Amount(500)), Status: new(grant.StatusSuspended),
		}),
		&ledger.RevokeGrant{sampleRequest(), "g-1"},
		&ledger.AcceptGrant{sampleRequest(), "g-1"},
		&ledger.SetOrder{sampleRequest(), samplePerson(), &facts, []string{"g-1", "g-2"}},
		&ledger.SetRules{[]byte("rules")},
		&ledger.WithdrawRules{740_001},
		&ledger.SetInstitutions{[]string{"H1"}, []ledger.InstitutionRecord{sampleInstitution()}},
		&ledger.SetDirectory{[]byte("directory")},
		&ledger.OpenAccounts{[]ledger.NewAccount{{samplePerson(), facts}}, "import"},
		&ledger.ForceRelease{"h-1", "li", "reason", "wang"},
		&ledger.ResumeLink{"310000", 2, 3},
		&ledger.BeginEpoch{"310000", 4},
		&ledger.ReportDifferences{"310000", 4, true, "k", true, true, []ledger.Difference{sampleDifference()}},
		&ledger.AcceptDifferences{"310000", 4},
		&ledger.MakeMandate{sampleRequest(), "m-1", "g-1", "resident_premium", 400, true},
		&ledger.EndPeerCheck{"key", true},
		&ledger.EndMandates{sampleRequest(), "g-1", "m-1"},
		&ledger.CollectPremiums{"resident_premium"},
		&ledger.ReportPremiums{"350100"},
		&ledger.PremiumReport{"key", 2, ledger.PremiumBlocked, "own_account_first"},
		&ledger.CreateRefund{sampleRequest(), "p-1", 90, "reason"},
		&ledger.CloseRequest{sampleRequest(), "p-1", sampleClosing()},
		&ledger.ReverseRequest{sampleRequest(), "H1", "bill"},
		&ledger.ReturnResult{"h-1", "r-1-1", refund.CallVoid, "captured", true, 2},
		&ledger.SetStanding{samplePerson(), 390, 2},
		&ledger.RenounceGrant{sampleRequest(), "g-1"},
		&ledger.EndInsurance{"n-1"},
		&ledger.RebuildIndex{"310000", "g-1"},
		&ledger.SweepGrants{
			20_000, ledger.SweepPayers, []byte("a"), []byte("b"), true, 7,
			[]string{"g-1"},
			[]string{"g-2"},
			[]string{"g-3"},
			[]string{"g-4"},
			30,
			[]string{"g-5"},
			4,
			[]ledger.AccountDigest{*sampleDigest()},
			[]string{"g-6"},
		},
		&ledger.EndWallets{[]string{"g-1"}},
		&ledger.ForgetMissing{[]string{"n-1"}, ledger.SweepPayers},
		&access.RegisterPlatform{Platform: samplePlatform(), Operator: "li", Second: "wang", KeepsFor: true},
		&access.RevokePlatform{KeyID: "k-1", Reason: "lost"},
		&access.SpendNonce{Auth: sampleSigned()},
		sampleEntries(),
		&ledger.CorrectOpenings{[]ledger.OpeningCorrection{{"p1", 2026, 900, 9000}}},
		sampleLifeEvents(),
		&ledger.MakeTopUp{sampleRequest(), "t-1", "g-1", 9, &facts},
		&ledger.ReportDay{"310000", 2, 3, []ledger.DayDifference{{"amount", sampleSide(4), sampleSide(5)}}},
		&ledger.CloseDay{sampleClosedDay(), &ledger.DayRevision{2}},
		&ledger.AmendDays{
			"310000", []ledger.Amendment{{sampleSide(4).Movement, sampleSide(5).Movement}}, sampleDayTell().Days, 6,
		},
		&ledger.RepeatMovements{"310000", []string{"h-1"}},
		&ledger.PledgeRound{*sampleRound()},
		&ledger.DropRound{"r", "110000"},
		&ledger.ConfirmRound{*sampleRound()},
		sampleConfirmations(),
		&ledger.KeepRound{*sampleRound(), true},
		sampleMarks(),
		&ledger.JudgeRound{*sampleRound(), ledger.RoundVerdict{ledger.RoundDisputed, "310000", "350100"}, "li"},
		&ledger.SettleIrregular{sampleIrregular(), ledger.EndPaid, "bank", "li"},
		&ledger.Upgrade{ledger.FormatNotices},
		&ledger.AllowAddress{"hospital", "https://a.example", true},
		&ledger.SetAddresses{sampleRequest(), []string{"https://a.example/n"}},
		&ledger.Delivery{"hospital", "https://a.example/n", sampleTime(1), 2, 3, "status 500"},
		&ledger.SetNoticeKinds{sampleRequest(), []string{ledger.NoticeCapture}},
		&ledger.RetryNotices{"hospital", "https://a.example/n", 2},
		&access.OrderMembers{ID: "n4", Peer: "d:1", From: "c:1", Leaves: "n3"},
		&access.EndMembers{Number: 2, Result: "refused", Why: "why", WhyZH: "原因"},
		&ledger.Pause{"310000", "li", "why", sampleTime(1)},
		&ledger.CoverResult{"g-1", 2, hold.CallHold, 3, true, true, true},
		&ledger.KeepUnreturned{"g-1/v1", 5, true},
		&ledger.SuspenseResult{"h-1/1", 2, 5, true},
		&ledger.ConfirmName{samplePerson(), sampleBundle(), true},
		&ledger.Reopen{"310000", sampleTime(1)},
		&ledger.AskAgain{"h-1"},
		&ledger.RetryRefund{"r-1"},
		&ledger.RaiseAlarm{ledger.AlarmShortfall, "p-1", "310000", 5},
		&ledger.ResolveAlarm{ledger.AlarmShortfall, "p-1", "why", "li"},
	}, sampleRecoveryCommands(), sampleCenterCommands())
}

func samplePayment() payment.Payment {
	return payment.Payment{
		ID: "p-1", State: payment.Capturing, Cause: payment.CauseShort, Amount: 200, Held: 180, Confirmed: 150,
		AllowPartial: true, AutoConfirm: true, Created: sampleTime(1), LegsBy: sampleTime(2), DecideBy: sampleTime(3),
		Candidates: []payment.Candidate{{GrantID: "g-3", Region: "350100"}},
		Legs: []payment.Leg{{
			HoldID: "h-1-1", GrantID: "g-1", Region: "110000", State: payment.LegCaptured, Asked: 200, Amount: 180, Share: 150,
			Captured: 140, LimitedBy: code.VisitLimit, Payer: "payer", PayerName: "name", GivenUp: true, Claim: true,
			Deadline: sampleTime(4), Resend: sampleTime(5), Wait: time.Second, Refunded: 50, Refunding: 60,
			Earlier: true, Unsecured: true,
		}},
		Declines:   []payment.Decline{{GrantID: "g-2", Region: "310000", Code: code.NotFound}},
		CompleteBy: sampleTime(6), Lapsed: true,
	}
}

func sampleHold() hold.Hold {
	return hold.Hold{
		ID: "h-1-1", PaymentID: "p-1", Origin: "310000", GrantID: "g-1", State: hold.Captured, Asked: 200, Amount: 180,
		Take: 150, Captured: 140, LimitedBy: code.AnnualQuota, Code: code.NotFound, Act: "act",
		DecideBy: sampleTime(1), Placed: sampleTime(2), Ended: sampleTime(3), Checked: true, Forced: []string{"li", "wang"},
		ByForce: true, Wait: time.Second, WakeAt: sampleTime(4), Refunded: 50, Refunding: 60,
	}
}

func sampleRefund() refund.Refund {
	return refund.Refund{
		ID: "r-1-1", PaymentID: "p-1", Amount: 90, Reason: "reason", Created: sampleTime(1), Alarmed: true,
		Legs: []refund.Leg{{
			HoldID: "h-1-1", GrantID: "g-1", Region: "110000", Amount: 90, State: refund.Failed,
			Code: code.AccountClosed, Resend: sampleTime(2), Wait: time.Second, Successor: "350100", InDoubt: true,
		}},
	}
}

// sample is a record with a way to make an empty one of the same kind.
type sample struct {
	name  string
	full  record.Record
	empty func() record.Record
}

func of[T any, P interface {
	*T
	record.Record
}](name string, v T) sample {
	return sample{name, P(&v), func() record.Record { return P(new(T)) }}
}

// sampleRecords are one of each kind of what stands in the state, and of what Propose hands back.
func sampleRecords() []sample {
	bundle := sampleBundle()
	out := []sample{
		of("members", access.MembersRecord{
			Number: 2, Order: access.OrderMembers{ID: "n4", Peer: "d:1", From: "c:1", Leaves: "n3"}, Ordered: sampleTime(1),
			Result: "refused", Why: "why", WhyZH: "原因",
		}),
		of("payment", ledger.PaymentRecord{
			samplePayment(), sampleRequest(), samplePerson(), sampleBundle(), "e_credential", "H1", "hospital", "outpatient",
			"visit", 20_001, sampleBill(), []byte("ticket"), 150, sampleTime(9), "premium", 3,
			time.Minute,
			[]ledger.StateChange{{sampleTime(1), 2}},
			&ledger.Listing{140, []string{"g-1", "g-2"}, []string{"g-2"}, 30, 10},
			&ledger.PaymentRecovery{true, true, true, sampleTime(2), true, true, true},
			2027,
			[]ledger.DeclineCause{{"g-2", code.CauseCore}},
			&ledger.Reversal{"r-1", true},
			20,
		}),
		of("hold", ledger.HoldRecord{
			sampleHold(), "n-1", "n-2", "outpatient", "H1", "visit", 2026, "payer", "name", sampleTime(5), 140, 130, true,
			sampleTime(6), sampleVerdict(),
			true, 6,
			[]ledger.StateChange{{sampleTime(2), 3}, {sampleTime(3), 4}},
			true, 202701,
			[]ledger.YearAmount{{2027, 5}},
			"name",
			[]ledger.YearAmount{{2026, 4}},
			7,
		}),
		of("pair day", ledger.PairDay{"310000", 2, true, sampleTime(1), 3, new(sampleClosedDay()), true}),
		of("day ask", ledger.DayAsk{
			2,
			[]string{"a"},
			[]string{"b"},
			[]ledger.MovementSide{sampleSide(4)},
			true, new(sampleClosedDay()), true, true, true,
			new(sampleSignedHead()),
		}),
		of("wait", ledger.WaitRecord{2, time.Minute, sampleTime(1)}),
		of("key history", ledger.KeyHistory{2, sampleTime(1), []byte("public"), 3, 4}),
		of("day tell", sampleDayTell()),
		of("clearing ask", ledger.ClearingAsk{
			1, sampleRound(), "d", sampleRound(), "f", sampleMarks(),
			[]ledger.Irregular{sampleIrregular()},
			1, sampleRound(), sampleConfirmations(), &ledger.RoundHead{"l", 1, 2, 3, 4}, &ledger.RoundHead{"s", 1, 2, 3, 4},
			[]byte{1},
			sampleCenterAsk(),
		}),
		of("clearing tell", sampleClearingTell()),
		of("use", ledger.UseRecord{money.Amount(5)}),
		of("bill", ledger.BillRecord{money.Amount(6), "first", []string{"b-1 "}}),
		of("institution", sampleInstitution()),
		of("institution count", ledger.InstitutionCount{7}),
		of("request", ledger.RequestRecord{
			sampleHash(1), ledger.RequestResultGrant, "g-1", sampleTime(1), &ledger.ResolvedDigest{sampleHash(2)},
			new(sampleClosing()),
		}),
		of("person", ledger.PersonRecord{
			sampleHash(1), []byte("sealed"), "masked", "called", "110000", true,
			&ledger.Renumbering{sampleTime(1), sampleBundle()},
			&ledger.FormerOpening{900, sampleTime(2)},
		}),
		of("token", ledger.TokenRecord{"n-1"}),
		of("pair", ledger.PairRecord{"g-1"}),
		of("link", ledger.LinkRecord{
			federation.Out{Epoch: 1, Last: 9, Acked: 8, Chain: sampleHash(1)},
			federation.In{Epoch: 2, Applied: 7, Chain: sampleHash(2), Forked: true},
			77, 3, 4, 1, &ledger.LinkRecovery{
				sampleTime(1), true, 3, 4, 5, true, "k", true, true, 6, true, sampleTime(2),
				&ledger.AutoRecovery{sampleTime(3), 4, sampleTime(4)}, true,
			},
		}),
		of("doubt", ledger.DoubtRecord{"h-1", 2, sampleTime(1)}),
		of("difference", sampleDifference()),
		of("receipt", ledger.Receipt{sampleTime(1), 5, []byte("header"), []byte("signature"), 2, 6, true}),
		of("message", ledger.OutMessage{sampleHash(1), []byte("body"), &bundle, sampleTime(2)}),
		of("evidence", ledger.Evidence{sampleTime(1), sampleParcel()}),
		of("grant", ledger.GrantRecord{
			grant.Grant{
				ID: "g-1", Payer: "n-1", Beneficiary: "n-2", PayerRegion: "110000", BeneficiaryRegion: "350100",
				Terms: sampleTerms(), Status: "active", Cause: "payer_revoked", Version: 3,
				CreatedAt: sampleTime(1), ChangedAt: sampleTime(2),
			},
			sampleBundle(), "request",
			ledger.Reserve{70, 3, 2026, sampleTime(3), 2, []ledger.YearAmount{{2027, 5}}, 6, true, 7},
			"app", "n-3", new(sampleOrigin()), 740_001,
		}),
		of("index", ledger.IndexRecord{
			grant.Entry{ID: "g-1", Status: "active", ValidFrom: 20_000, ValidUntil: 20_365, CreatedAt: sampleTime(1)},
			3, "110000", "masked", "name", "n-2", "parent", "counter", 300, 1000, "balance", "request",
			"renounced", sampleTime(2), true, "010-12393", 200, "payer_revoked", 400, 500,
		}),
		of("refund", ledger.RefundRecord{
			sampleRefund(), sampleRequest(), sampleTime(3), []ledger.StateChange{{sampleTime(4), 1}},
		}),
		of("return", ledger.ReturnRecord{
			refund.Return{
				RefundID: "r-1-1", HoldID: "h-1-1", Origin: "310000", Amount: 50, State: refund.ReturnVoiding,
				Code: code.CoreUnavailable, Refusal: code.AccountClosed, Asked: sampleTime(1), Ended: sampleTime(2),
				Alarmed: true, Wait: time.Second, WakeAt: sampleTime(3),
			},
			50, 60, sampleTime(4),
			[]ledger.StateChange{{sampleTime(5), 1}},
			"110000", true, true,
		}),
		of("rebuild", ledger.RebuildRecord{"310000", sampleTime(1), "g-1", 7, sampleTime(2)}),
		of("sweep", ledger.SweepRecord{
			20_001, ledger.SweepPayers, []byte("a"), 7, 2, 20_000, sampleTime(4), 6, 19_999, 8, 9, 3,
		}),
		of("account digest", *sampleDigest()),
		of("second grant", ledger.SecondGrant{"g-1", "n-1", sampleTime(1)}),
		of("missing person", ledger.MissingPerson{"n-1", "g-1", true, true, 2, 20_000, sampleTime(1), true}),
		of("suspense return", ledger.SuspenseReturn{"h-1/1", 2, 5, "decision", true, sampleTime(1), sampleTime(2), "g-1", 7}),
		of("core loss", ledger.CoreLoss{
			1,
			sampleCoreMark(),
			sampleTime(1), sampleTime(2),
			[]ledger.CoreRepair{{sampleTime(1), sampleTime(2), sampleTime(3)}},
			true,
		}),
		of("platform", samplePlatform()),
		of("nonce", access.NonceRecord{Key: "k-1", Attempt: 9}),
		of("order", ledger.OrderRecord{[]string{"g-1", "g-2"}}),
		of("outcome", state.Outcome{
			Code: code.Conflict, Replay: true, ID: "p-1", Field: "/amount", Detail: "detail",
			DetailZH: "说明", Parts: []state.Part{{Refused: "balance", Replay: true, Moved: 7, Why: sampleExplanation()}},
		}),
	}
	out = append(append(out, samplePremiums()...), sampleKeys(), sampleDestroyed())
	out = append(out, operatorRecords()...)
	out = append(append(out, sampleImportRecords()...), sampleCenterRecords()...)
	out = append(append(out, sampleArchives()...), sampleLifeRecords()...)
	out = append(append(out, sampleEntry()), sampleNotices()...)
	out = append(out, sampleRecoveryRecords()...)
	out = append(append(out, sampleWalletRecords()...), bundleRecords()...)
	for _, c := range sampleCommands() {
		k := ledger.ListKinds().Find(c)
		out = append(out, sample{fmt.Sprintf("command %02d", k.Number), c, k.Empty})
	}
	return out
}

func samplePremiums() []sample {
	result := ledger.PremiumResult{2027, ledger.PremiumWaiting, 400, "balance_insufficient", "p-1", sampleTime(1)}
	return []sample{
		of("mandates", ledger.MandatesRecord{
			3,
			[]ledger.Mandate{
				{"m-1", "resident_premium", 500, ledger.MandateEnded, sampleTime(1), sampleTime(2), []ledger.PremiumResult{result}},
			},
		}),
		of("duty", ledger.MandateNoticeRecord{
			"g-1", "m-1", "110000", 4, true, sampleTime(3), 2027, ledger.PremiumWaiting, "balance_insufficient", 2026, 400,
		}),
		of("premium", ledger.PremiumRecord{
			"resident_premium", 2027, "n-1", 400, ledger.StatePaying, "core_unavailable", 2, "p-1", true, true, sampleTime(4),
			time.Second, sampleTime(5), &ledger.PremiumClaim{"310000", "p-1"}, 3,
		}),
		of("season", ledger.SeasonRecord{2027, 20_001, "after", true, true, true, 1, 2, 3, 4, 5, true}),
	}
}

func sampleDifference() ledger.Difference {
	return ledger.Difference{ledger.ObligationLeg, "h-1", ledger.WordPlaced, ledger.WordCaptured, 5, 6}
}

func sampleNotices() []sample {
	receiver := ledger.Receiver{"https://a.example/n", sampleTime(1), 2, 3, "status 500", sampleTime(2), 1}
	return []sample{
		of("format", ledger.FormatRecord{ledger.FormatNotices, "key", true}),
		of("day entry", ledger.DayEntry{"p-1", sampleTime(1), "H1", "captured", 3, 2, 1}),
		of("notice", ledger.PlatformNotice{
			1, sampleTime(1), "refund", "r-1", "failed", "code", "p-1", "g-1", "r", "b", 5, 2027,
			&ledger.LostInterval{sampleTime(1), sampleTime(2)},
		}),
		of("cover", ledger.Cover{
			"g-1",
			[]ledger.CoverHold{{2, 3}},
			hold.CallHold, 2, 1, true, time.Second, sampleTime(1),
			[]ledger.TopUp{sampleTopUp()},
			true, 4,
			1, 5, 6, time.Minute, true, 7,
			[]ledger.CoverHold{{8, 9}},
			[]ledger.CoverHold{{10, 11}},
			12,
		}),
		of("pauses", ledger.PausesRecord{[]ledger.Pause{{"310000", "li", "why", sampleTime(1)}}}),
		of("alarm", ledger.AlarmRecord{ledger.AlarmShortfall, "p-1", "310000", 5, sampleTime(1), sampleTime(2), "li", "why"}),
		of("feed", ledger.NoticeFeed{1, 2, sampleTime(1), []ledger.SkippedNumbers{{3, 4}}}),
		of("feed entry", ledger.FeedEntry{7, time.UnixMicro(1).UTC(), ledger.MovedRefund, "h-1", 100, true, "r-1"}),
		of("feed head", ledger.FeedHead{
			time.UnixMicro(1).UTC(), ledger.NoticeFeed{1, 7, sampleTime(1), []ledger.SkippedNumbers{{3, 4}}},
		}),
		of("subscription", ledger.Subscription{
			[]string{"https://a.example"}, []ledger.Receiver{receiver}, []string{ledger.NoticeCapture},
		}),
	}
}

func sampleInstitution() ledger.InstitutionRecord {
	return ledger.InstitutionRecord{
		"H2", "name", policy.KindHospital, []policy.Purpose{policy.PurposeDrug}, 740_001, 740_002,
	}
}

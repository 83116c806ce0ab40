package ledger_test

import (
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func sampleCoreMark() ledger.CoreMark {
	return ledger.CoreMark{"h-2", "h-1", 4, 3, true, true, "h-1/1", "h-1/2", "h-3", "p-1", 5, true}
}

func sampleRecoveryCommands() []state.Command {
	visit := ledger.Visit{"g-1", 200, sampleTime(1), "outpatient", "H1", "visit"}
	mark, lost := sampleCoreMark(), ledger.LostSum{1, 2}
	return []state.Command{
		&ledger.NameHistory{"history", 2}, &ledger.Restored{true}, &ledger.Supersede{3, "core", 4},
		&ledger.BeginRecovery{3, 4}, &ledger.FinishRecovery{3},
		&ledger.AttributeHold{"h-1", "g-1"}, &ledger.FollowRecovery{"310000", 4, sampleTime(1), 5},
		&ledger.IgnorePeer{3, "310000"}, &ledger.AttributeHolds{[]ledger.AttributeHold{{"h-1", "g-1"}}},
		&ledger.MarkCore{true, &mark, true, &mark, 2, true, []ledger.CoreMark{mark}},
		&ledger.RepairCore{
			sampleTime(1), sampleTime(2), lost, lost, lost, lost, lost, lost, lost, sampleTime(3),
			[]ledger.LostMovement{{"h-1", 4, sampleTime(2)}},
			true,
		},
		&ledger.ReportRepair{
			2,
			[]ledger.CoreGap{{"h-1", 1, 2, 3, 4, 5}},
			[]ledger.CoverFacts{{"g-1", []ledger.CoverHold{{2, 3}}, 4}},
			[]string{"key"},
			mark, true,
		},
		&ledger.RebuildNotes{
			3,
			[]ledger.HoldNote{{"h-1", "g-1", "bill", []ledger.LastBalance{{4}}, []string{"n-2"}, "110***0011", "张*", "350100"}},
			[]ledger.RefundNote{{"r-1", "tag"}},
			[]ledger.WalletNote{{"g-1", true, []ledger.CoverHold{{2, 3}}, []ledger.CoverHold{{4, 5}}}},
			[]ledger.GrantEndNote{{"310000", "g-1", true, "died"}},
		},
		&ledger.UpdateInbox{77, []ledger.PeerSecret{{"310000", ledger.Envelope{"d-1", []byte("sealed")}, sampleTime(1)}}},
		&ledger.ReportSource{3, "310000", ledger.WaitsOperators, true, 2, true, true, []string{"h-1"}, true},
		&ledger.Rebuild{
			3, "310000",
			[]ledger.HoldFacts{{"h-1", visit, 180, sampleTime(2), 150, true, "captured", 140, true, "act", sampleTime(3)}},
			[]ledger.LegFacts{{"h-2", visit, 180, "payer", "name", 150, true, true, "captured", 140, true, sampleTime(3)}},
			[]ledger.RefundFacts{{"r-1", "h-1", 5, "failed", "code", sampleTime(4), "110000", true}},
			[]string{"notice"},
			[]ledger.CoverFacts{{"g-1", []ledger.CoverHold{{2, 3}}, 4}},
			[]ledger.PremiumYearFacts{{"p-1", 2027}},
		},
	}
}

func sampleRecoveryRecords() []sample {
	announced, peers := ledger.Announcement{4, "key", []byte("signature")}, []federation.Region{"310000"}
	return []sample{
		of("history", ledger.History{
			"history", 3, ledger.StageComparing, true, sampleTime(1), &ledger.Supersede{4, "core", 5}, sampleTime(2),
			sampleTime(3), 4, true,
			peers, peers, peers, true,
		}),
		of("hold doubt", ledger.HoldDoubt{
			ledger.DoubtSum{2, 1, 5},
			"g-1", "n-1", 3,
			[]ledger.LastBalance{{4}},
			[]string{"n-2"},
			"ab", "350100", sampleTime(1),
			true,
		}),
		of("doubt total", ledger.DoubtTotal{ledger.DoubtSum{2, 1, 5}, 3}),
		of("wallet doubt", ledger.WalletDoubt{
			ledger.CoverFacts{"g-1", []ledger.CoverHold{{2, 3}}, 4},
			5, true, -6, 7,
			[]ledger.YearAmount{{2027, 7}},
			true,
			[]ledger.CoverHold{{2, 3}},
			sampleTime(1),
		}),
		of("core mark", sampleCoreMark()),
		of("core write", ledger.CoreWrite{sampleCoreMark(), sampleTime(1)}),
		of("inbox", ledger.InboxRecord{77}),
		of("peer secret", ledger.PeerSecret{"310000", ledger.Envelope{"d-1", []byte("sealed")}, sampleTime(1)}),
		of("source", ledger.Source{
			"310000",
			federation.Out{Epoch: 1, Last: 9, Acked: 8, Chain: sampleHash(1)},
			federation.In{Epoch: 2, Applied: 7, Chain: sampleHash(2), Forked: true},
			ledger.WaitsOperators, sampleTime(1), true, 2,
			ledger.RebuildCounts{1, 2, 3, 4},
			true, 77, 78,
		}),
		of("recovery ask", ledger.RecoveryAsk{announced, sampleTime(1), true, 1, 2}),
		of("recovery tell", ledger.RecoveryTell{
			announced, ledger.WaitsOperators,
			[]ledger.KeptMessage{{1, 2, []byte("body"), sampleHash(1), sampleTime(1)}},
		}),
	}
}

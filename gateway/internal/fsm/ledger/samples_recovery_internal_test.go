package ledger

import (
	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

func sampleRecoveryCommands() []state.Command {
	visit := Visit{"g-1", 200, sampleTime(1), "outpatient", "H1", "visit"}
	return []state.Command{
		&NameHistory{"history", 2}, &Restored{true}, &Supersede{3, "core", 4}, &BeginRecovery{3, 4}, &FinishRecovery{3},
		&AttributeHold{"h-1", "g-1"}, &FollowRecovery{"310000", 4, sampleTime(1), 5},
		&IgnorePeer{3, "310000"}, &AttributeHolds{[]AttributeHold{{"h-1", "g-1"}}},
		&MarkCore{true, &CoreMark{"h-2", "h-1", 4, 3, true, true}},
		&RebuildNotes{
			3,
			[]HoldNote{{"h-1", "g-1", "bill", []LastBalance{{4}}, []string{"n-2"}, "110***0011", "张*", "350100"}},
			[]RefundNote{{"r-1", "tag"}},
			[]WalletNote{{"g-1", true, []CoverHold{{2, 3}}, []CoverHold{{4, 5}}}},
			[]GrantEndNote{{"310000", "g-1", true, "died"}},
		},
		&UpdateInbox{77, []PeerSecret{{"310000", Envelope{"d-1", []byte("sealed")}, sampleTime(1)}}},
		&ReportSource{3, "310000", WaitsOperators, true, 2, true, true, []string{"h-1"}, true},
		&Rebuild{
			3, "310000",
			[]HoldFacts{{"h-1", visit, 180, sampleTime(2), 150, true, "captured", 140, true, "act", sampleTime(3)}},
			[]LegFacts{{"h-2", visit, 180, "payer", "name", 150, true, true, "captured", 140, true, sampleTime(3)}},
			[]RefundFacts{{"r-1", "h-1", 5, "failed", "code", sampleTime(4), "110000", true}},
			[]string{"notice"},
			[]CoverFacts{{"g-1", []CoverHold{{2, 3}}, 4}},
			[]PremiumYearFacts{{"p-1", 2027}},
		},
	}
}

func sampleRecoveryRecords() []sample {
	announced, peers := Announcement{4, "key", []byte("signature")}, []federation.Region{"310000"}
	return []sample{
		of("history", History{
			"history", 3, StageComparing, true, sampleTime(1), &Supersede{4, "core", 5}, sampleTime(2), sampleTime(3), 4, true,
			peers, peers, peers,
		}),
		of("hold doubt", HoldDoubt{
			DoubtSum{2, 1, 5}, "g-1", "n-1", 3, []LastBalance{{4}}, []string{"n-2"}, "ab", "350100", sampleTime(1), true,
		}),
		of("doubt total", DoubtTotal{DoubtSum{2, 1, 5}, 3}),
		of("wallet doubt", WalletDoubt{
			CoverFacts{"g-1", []CoverHold{{2, 3}}, 4},
			5, true, -6, 7,
			[]YearAmount{{2027, 7}},
			true,
			[]CoverHold{{2, 3}},
			sampleTime(1),
		}),
		of("core mark", CoreMark{"h-2", "h-1", 4, 3, true, true}),
		of("inbox", InboxRecord{77}),
		of("peer secret", PeerSecret{"310000", Envelope{"d-1", []byte("sealed")}, sampleTime(1)}),
		of("source", Source{
			"310000",
			federation.Out{Epoch: 1, Last: 9, Acked: 8, Chain: sampleHash(1)},
			federation.In{Epoch: 2, Applied: 7, Chain: sampleHash(2), Forked: true},
			WaitsOperators, sampleTime(1), true, 2,
			RebuildCounts{1, 2, 3, 4},
			true, 77, 78,
		}),
		of("recovery ask", RecoveryAsk{announced, sampleTime(1), true, 1, 2}),
		of("recovery tell", RecoveryTell{
			announced, WaitsOperators,
			[]KeptMessage{{1, 2, []byte("body"), sampleHash(1), sampleTime(1)}},
		}),
	}
}

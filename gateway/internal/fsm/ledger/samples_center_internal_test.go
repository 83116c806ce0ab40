package ledger

import (
	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

func sampleRegions() []federation.Region { return []federation.Region{"110000"} }

func sampleDeposit() Deposit {
	by := sampleClosedDay().ByA
	return Deposit{sampleClosedDay(), &Correction{sampleClosedDay(), "110000", by}, &DepositReceipt{1, "110000", 2, by}}
}

func sampleOwnDeposit() OwnDeposit {
	return OwnDeposit{sampleDeposit(), DepositReceipt{1, "110000", 2, sampleClosedDay().ByA}}
}

func sampleSignedHead() SignedHead {
	return SignedHead{1, 2, [32]byte{3}, "110000", 4, sampleClosedDay().ByA}
}

func sampleHead() SettlementHead {
	return SettlementHead{
		1, 2,
		[32]byte{3},
		"110000", 4, sampleTime(1), sampleRound().Net.Positions,
		[]SettlementRoute{{"350100", "350000", true}},
		5, 6,
	}
}

func sampleCertificate() Certificate {
	return Certificate{1, [32]byte{2}, 3, []Vote{{"110000", sampleClosedDay().ByA}}}
}

func sampleDispute() Dispute {
	return Dispute{"s", 1, FaultDays, "110000", "310000", 2, []SignedText{{"text", "110000", sampleClosedDay().ByA}}}
}

func sampleBankMarks() []BankMark {
	return []BankMark{{"GJ", true, true, "serial", 1, "110000", sampleClosedDay().ByA}}
}

func sampleBankEntry() BankEntry {
	return BankEntry{"b-1", "serial", 1, true, 2, "622", "remark", "GJ", "why", true, true, 3, 1, []string{"b-0"}}
}

func sampleBankTransfers() []BankTransfer {
	orders, allocations := []BankOrder{{"list", sampleTime(1), "622", true, 2, 1}}, []Allocation{{"b-1", 1, -2, 3, true}}
	return []BankTransfer{{"GJ", []string{"b-1"}, 1, true, orders, allocations, true, "left", 4}}
}

func sampleInstruction() Instruction {
	return Instruction{"GJ", 2, 1, sampleTime(1), "110000", "622", true, true}
}

func sampleCenterAsk() *CenterAsk {
	return &CenterAsk{
		"kind", 1, 2, 3, 4, "110000", 5, sampleRound().Lines[0], sampleSignedHead(),
		[]Deposit{sampleDeposit()},
		sampleBankMarks(),
	}
}

func sampleCenterTell() *CenterTell {
	return &CenterTell{
		"form", 2, true, sampleSignedHead(), sampleCertificate(), new(sampleHead()), sampleClosedDay().ByA,
		sampleRound().Lines,
		[]Deposit{sampleDeposit()},
		[]DepositResult{{"form", sampleOwnDeposit().Receipt, new(sampleDeposit())}},
		sampleBankMarks(),
	}
}

func sampleCenterCommands() []state.Command {
	return []state.Command{
		&StartCenter{1},
		&BeginCenter{1, sampleSignedHead()},
		&AddDeposits{1, []Deposit{sampleDeposit()}},
		&CutOff{1},
		&RestoreLines{1, 2, "110000", sampleRound().Lines},
		&RouteDay{"310000", 1},
		&JoinEpoch{1, 2, true, true, "350000"},
		&KeepDeposits{[]OwnDeposit{sampleOwnDeposit()}, "li", []Deposit{sampleDeposit()}},
		&KeepHead{sampleHead(), sampleSignedHead(), 1, true, true},
		&Certify{sampleCertificate()},
		&CheckSettlement{1, [32]byte{2}, sampleRound().Lines, true, new(sampleDispute()), sampleRegions()},
		&AcceptSettlement{"s", 1, FaultDays, "li"},
		&KeepDispute{sampleDispute()},
		&Instruct{[]Instruction{sampleInstruction()}, sampleBankTransfers()},
		&BookBank{
			BookMatch,
			[]BankEntry{sampleBankEntry()},
			sampleBankTransfers(),
			sampleBankMarks(),
			[]MarkTransfers{*sampleMarks()},
			[]BankCheck{{"GJ", "left"}},
			1, 2, 3, 4, 5,
			[]Instruction{sampleInstruction()},
			[]RaiseAlarm{{AlarmBankDiffers, "b-1", "310000", 1}},
			[]BankStep{{"return", "b-1", "GJ", 1, 2, 3, 4, true, true, true, "b-2"}},
		},
		&KeepBankMarks{sampleBankMarks()},
	}
}

func sampleCenterRecords() []sample {
	return []sample{
		of("center book", CenterBook{1, 2, sampleTime(1), true, 3}),
		of("center month", CenterMonth{1, sampleTime(1), 2, [32]byte{3}, sampleRegions()}),
		of("settlement", Settlement{
			sampleHead(), [32]byte{1}, sampleRound().Lines, true, true, FaultDays, true, sampleRegions(),
		}),
		of("membership", Membership{1, 2, true, "350000", sampleTime(1), 3, 4}),
		of("waiting days", WaitingDays{"310000", 1, 2, 3, 4}),
		of("former accounts", FormerAccounts{[]string{"622"}}),
		of("lists began", ListsBegan{sampleTime(1)}),
	}
}

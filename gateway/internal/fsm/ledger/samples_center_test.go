package ledger_test

import (
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func sampleRegions() []federation.Region { return []federation.Region{"110000"} }

func sampleDeposit() ledger.Deposit {
	by := sampleClosedDay().ByA
	return ledger.Deposit{
		sampleClosedDay(), &ledger.Correction{sampleClosedDay(), "110000", by}, &ledger.DepositReceipt{1, "110000", 2, by},
	}
}

func sampleOwnDeposit() ledger.OwnDeposit {
	return ledger.OwnDeposit{sampleDeposit(), ledger.DepositReceipt{1, "110000", 2, sampleClosedDay().ByA}}
}

func sampleSignedHead() ledger.SignedHead {
	return ledger.SignedHead{1, 2, [32]byte{3}, "110000", 4, sampleClosedDay().ByA}
}

func sampleHead() ledger.SettlementHead {
	return ledger.SettlementHead{
		1, 2,
		[32]byte{3},
		"110000", 4, sampleTime(1), sampleRound().Net.Positions,
		[]ledger.SettlementRoute{{"350100", "350000", true}},
		5, 6,
	}
}

func sampleCertificate() ledger.Certificate {
	return ledger.Certificate{1, [32]byte{2}, 3, []ledger.Vote{{"110000", sampleClosedDay().ByA}}}
}

func sampleDispute() ledger.Dispute {
	return ledger.Dispute{
		"s", 1, ledger.FaultDays, "110000", "310000", 2, []ledger.SignedText{{"text", "110000", sampleClosedDay().ByA}},
	}
}

func sampleBankMarks() []ledger.BankMark {
	return []ledger.BankMark{{"GJ", true, true, "serial", 1, "110000", sampleClosedDay().ByA}}
}

func sampleBankEntry() ledger.BankEntry {
	return ledger.BankEntry{
		"b-1", "serial", 1, true, 2, "622", "remark", "GJ", "why", true, true, 3, 1, []string{"b-0"}, "623", "退汇", "alias",
	}
}

func sampleBankTransfers() []ledger.BankTransfer {
	orders := []ledger.BankOrder{{"list", sampleTime(1), "622", true, 2, 1, 3, []ledger.CopyTotal{{4}}}}
	allocations := []ledger.Allocation{{"b-1", 1, -2, 3, true}}
	return []ledger.BankTransfer{{"GJ", []string{"b-1"}, 1, true, orders, allocations, true, "left", 4}}
}

func sampleInstruction() ledger.Instruction {
	return ledger.Instruction{"GJ", 2, 1, sampleTime(1), "110000", "622", true, true}
}

func sampleCenterAsk() *ledger.CenterAsk {
	return &ledger.CenterAsk{
		"kind", 1, 2, 3, 4, "110000", 5, sampleRound().Lines[0], sampleSignedHead(),
		[]ledger.Deposit{sampleDeposit()},
		sampleBankMarks(),
	}
}

func sampleCenterTell() *ledger.CenterTell {
	return &ledger.CenterTell{
		"form", 2, true, sampleSignedHead(), sampleCertificate(), new(sampleHead()), sampleClosedDay().ByA,
		sampleRound().Lines,
		[]ledger.Deposit{sampleDeposit()},
		[]ledger.DepositResult{{"form", sampleOwnDeposit().Receipt, new(sampleDeposit())}},
		sampleBankMarks(),
	}
}

func sampleCenterCommands() []state.Command {
	return []state.Command{
		&ledger.StartCenter{1},
		&ledger.BeginCenter{1, sampleSignedHead()},
		&ledger.AddDeposits{1, []ledger.Deposit{sampleDeposit()}},
		&ledger.CutOff{1},
		&ledger.RestoreLines{1, 2, "110000", sampleRound().Lines},
		&ledger.RouteDay{"310000", 1},
		&ledger.JoinEpoch{1, 2, true, true, "350000"},
		&ledger.KeepDeposits{[]ledger.OwnDeposit{sampleOwnDeposit()}, "li", []ledger.Deposit{sampleDeposit()}},
		&ledger.KeepHead{sampleHead(), sampleSignedHead(), 1, true, true},
		&ledger.Certify{sampleCertificate()},
		&ledger.CheckSettlement{1, [32]byte{2}, sampleRound().Lines, true, new(sampleDispute()), sampleRegions()},
		&ledger.AcceptSettlement{"s", 1, ledger.FaultDays, "li"},
		&ledger.KeepDispute{sampleDispute()},
		&ledger.Instruct{[]ledger.Instruction{sampleInstruction()}, sampleBankTransfers()},
		&ledger.BookBank{
			ledger.BookMatch,
			[]ledger.BankEntry{sampleBankEntry()},
			sampleBankTransfers(),
			sampleBankMarks(),
			[]ledger.MarkTransfers{*sampleMarks()},
			[]ledger.BankCheck{{"GJ", "left"}},
			1, 2, 3, 4, 5,
			[]ledger.Instruction{sampleInstruction()},
			[]ledger.RaiseAlarm{{ledger.AlarmBankDiffers, "b-1", "310000", 1}},
			[]ledger.BankStep{{"return", "b-1", "GJ", 1, 2, 3, 4, true, true, true, "b-2"}},
			[]string{"b-1"},
		},
		&ledger.KeepBankMarks{sampleBankMarks()},
	}
}

func sampleCenterRecords() []sample {
	return []sample{
		of("center book", ledger.CenterBook{1, 2, sampleTime(1), true, 3}),
		of("center month", ledger.CenterMonth{1, sampleTime(1), 2, [32]byte{3}, sampleRegions()}),
		of("settlement", ledger.Settlement{
			sampleHead(), [32]byte{1}, sampleRound().Lines, true, true, ledger.FaultDays, true, sampleRegions(),
		}),
		of("membership", ledger.Membership{1, 2, true, "350000", sampleTime(1), 3, 4}),
		of("waiting days", ledger.WaitingDays{"310000", 1, 2, 3, 4}),
		of("former accounts", ledger.FormerAccounts{[]string{"622"}}),
		of("lists began", ledger.ListsBegan{sampleTime(1)}),
	}
}

package ledger

// This file numbers the commands.

import (
	"slices"

	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/state"
)

// commands is every command of the region's log. Package machine has their handlers. The numbers stand in logs and are
// never reused. A node that meets one that it does not know stops, since skipping it would make its state differ;
// so every new kind says since which data format it exists.
//
//nolint:gochecknoglobals // a table that nothing changes
var commands = state.Kinds{
	state.Number[Tick](1),
	state.Number[CreatePayment](2),
	state.Number[Confirm](3),
	state.Number[Cancel](4),
	state.Number[ResumePayments](125).Since(FormatNotices),
	state.Number[Complete](20),
	state.Number[CreateRefund](17),
	state.Number[CloseRequest](34).Since(FormatBills),
	state.Number[ReverseRequest](35).Since(FormatBills),
	state.Number[Deliver](5),
	state.Number[DeliverWithoutHolds](120).Since(FormatNotices),
	state.Number[CoreResult](6),
	state.Number[ReturnResult](18),
	state.Number[CoverResult](180).Since(FormatCovers),
	state.Number[KeepUnreturned](222).Since(FormatRoutine),
	state.Number[SuspenseResult](225).Since(FormatCorrections),
	state.Number[ForceRelease](15),
	state.Number[UpdateInbox](240).Since(FormatInbox),

	state.Number[MakeGrant](7),
	state.Number[ApproveImport](251).Since(FormatTakeover),
	state.Number[ImportGrants](252).Since(FormatTakeover),
	state.Number[MakeTopUp](220).Since(FormatWallet),
	state.Number[ChangeGrant](8),
	state.Number[RevokeGrant](9),
	state.Number[AcceptGrant](10),
	state.Number[RenounceGrant](24),
	state.Number[SetOrder](11),
	state.Number[EndInsurance](25),
	state.Number[SweepGrants](26),
	state.Number[EndWallets](226).Since(FormatCorrections),
	state.Number[ForgetMissing](221).Since(FormatRoutine),
	state.Number[RebuildIndex](27),
	state.Number[MakeMandate](29),
	state.Number[EndMandates](30),
	state.Number[EndPeerCheck](224).Since(FormatRoutine),
	state.Number[CollectPremiums](31),
	state.Number[PremiumReport](32),
	state.Number[ReportPremiums](33).Since(FormatAlarms),

	state.Number[SetRules](12),
	state.Number[WithdrawRules](40),
	state.Number[SetInstitutions](250).Since(FormatWallet),
	state.Number[SetDirectory](13),
	state.Number[OpenAccounts](14),
	state.Number[CorrectOpenings](97).Since(FormatCorrections),
	state.Number[SetStanding](23),
	state.Number[PostEntries](90).Since(FormatNotices),

	state.Number[ResumeLink](16),
	state.Number[BeginEpoch](60),
	state.Number[ReportDifferences](61),
	state.Number[AcceptDifferences](62),
	state.Number[LeaderNote](65),
	state.Number[CutArchive](66),
	state.Number[SealArchive](67),
	state.Number[DropArchive](68),
	state.Number[ConfirmArchives](69),

	state.Number[CutPayments](160).Since(FormatHistory),
	state.Number[SealPayments](161).Since(FormatHistory),
	state.Number[ConfirmPayments](162).Since(FormatHistory),
	state.Number[DropPayments](163).Since(FormatHistory),
	state.Number[Recall](164).Since(FormatHistory),
	state.Number[NameKeys](50),
	state.Number[StartRotation](51),
	state.Number[ConfirmKey](52),
	state.Number[StageRotation](53),
	state.Number[RotatePage](54),
	state.Number[DestroyKey](55),
	state.Number[DestructionReport](56),

	state.Number[access.RegisterPlatform](70),
	state.Number[access.RevokePlatform](71),
	state.Number[access.SpendNonce](72),
	state.Number[access.WriteAudit](75),
	state.Number[access.KeepCheckpoint](76),
	state.Number[access.ForgetAudit](77),
	state.Number[access.ConfirmAudit](95).Since(FormatNotices),
	state.Number[access.DropAudit](96).Since(FormatNotices),
	state.Number[access.PutOperator](78),
	state.Number[access.SetOperatorState](79),
	state.Number[access.Login](80),
	state.Number[access.UseSession](81),
	state.Number[access.ProposeAct](82),
	state.Number[access.DecideAct](83),
	state.Number[access.OperatorCommand](84),
	state.Number[access.ProposeChange](91).Since(FormatNotices),
	state.Number[access.ApproveAct](92).Since(FormatNotices),

	state.Number[Upgrade](100),
	state.Number[AllowAddress](101).Since(FormatNotices),
	state.Number[SetAddresses](102).Since(FormatNotices),
	state.Number[Delivery](103).Since(FormatNotices),
	state.Number[RetryNotices](104).Since(FormatNotices),
	state.Number[SetNoticeKinds](230).Since(FormatWallet),

	state.Number[ReportDay](150).Since(FormatNotices),
	state.Number[CloseDay](151).Since(FormatNotices),
	state.Number[AmendDays](152).Since(FormatNotices),
	state.Number[RepeatMovements](153).Since(FormatNotices),

	state.Number[PledgeRound](170).Since(FormatNotices),
	state.Number[DropRound](171).Since(FormatNotices),
	state.Number[KeepRound](172).Since(FormatNotices),
	state.Number[MarkTransfers](173).Since(FormatNotices),
	state.Number[JudgeRound](174).Since(FormatAlarms),
	state.Number[SettleIrregular](175).Since(FormatAlarms),
	state.Number[ConfirmRound](176).Since(FormatInbox),
	state.Number[AddConfirmations](177).Since(FormatInbox),

	state.Number[StartCenter](134).Since(FormatCenter),
	state.Number[BeginCenter](135).Since(FormatCenter),
	state.Number[AddDeposits](136).Since(FormatCenter),
	state.Number[CutOff](137).Since(FormatCenter),
	state.Number[RestoreLines](138).Since(FormatCenter),
	state.Number[RouteDay](139).Since(FormatCenter),
	state.Number[JoinEpoch](140).Since(FormatCenter),
	state.Number[KeepDeposits](141).Since(FormatCenter),
	state.Number[KeepHead](142).Since(FormatCenter),
	state.Number[Certify](143).Since(FormatCenter),
	state.Number[CheckSettlement](144).Since(FormatCenter),
	state.Number[AcceptSettlement](145).Since(FormatCenter),
	state.Number[KeepDispute](146).Since(FormatCenter),
	state.Number[Instruct](147).Since(FormatCenter),
	state.Number[BookBank](148).Since(FormatCenter),
	state.Number[KeepBankMarks](149).Since(FormatCenter),

	state.Number[access.OrderMembers](110).Since(FormatNotices),
	state.Number[access.EndMembers](111).Since(FormatNotices),

	state.Number[access.SetUpkeep](112).Since(FormatUpkeep),
	state.Number[access.ResealIssuer](113).Since(FormatUpkeep),
	state.Number[access.OrderRenewal](114).Since(FormatUpkeep),
	state.Number[access.NoteRenewal](115).Since(FormatUpkeep),
	state.Number[access.VetoKeys](116).Since(FormatUpkeep),
	state.Number[access.NoteVerification](117).Since(FormatUpkeep),
	state.Number[access.InviteNode](118).Since(FormatUpkeep),
	state.Number[access.ClaimInvitation](119).Since(FormatUpkeep),
	state.Number[access.AdmitNode](109).Since(FormatUpkeep),

	state.Number[Pause](130).Since(FormatNotices),
	state.Number[Reopen](131).Since(FormatNotices),
	state.Number[AskAgain](132).Since(FormatNotices),
	state.Number[RetryRefund](133).Since(FormatNotices),

	state.Number[OrderDeletion](185).Since(FormatHistory),
	state.Number[SignDeletion](186).Since(FormatHistory),
	state.Number[DeletePersons](187).Since(FormatHistory),
	state.Number[DeletionReport](188).Since(FormatHistory),
	state.Number[OffloadArchives](189).Since(FormatHistory),

	state.Number[RaiseAlarm](190).Since(FormatAlarms),
	state.Number[ResolveAlarm](191).Since(FormatAlarms),

	state.Number[NameHistory](200).Since(FormatRecovery),
	state.Number[Restored](201).Since(FormatRecovery),
	state.Number[Supersede](202).Since(FormatRecovery),
	state.Number[RebuildNotes](203).Since(FormatRoutine),
	state.Number[AttributeHolds](204).Since(FormatRoutine),
	state.Number[MarkCore](205).Since(FormatRoutine),
	state.Number[RepairCore](206).Since(FormatBills),
	state.Number[ReportRepair](207).Since(FormatBills),
	state.Number[BeginRecovery](210).Since(FormatRecovery),
	state.Number[Rebuild](211).Since(FormatRecovery),
	state.Number[ReportSource](212).Since(FormatRecovery),
	state.Number[FinishRecovery](213).Since(FormatRecovery),
	state.Number[FollowRecovery](214).Since(FormatRecovery),
	state.Number[AttributeHold](215).Since(FormatRecovery),
	state.Number[IgnorePeer](216).Since(FormatRecovery),
	state.Number[ConfirmName](223).Since(FormatRoutine),
	state.Number[EnterLifeEvents](234).Since(FormatWallet),
}

// ListKinds returns a copy of the table of commands. Tests need it to stay outside this package, because an internal
// test would compile the package and its importers a second time.
func ListKinds() state.Kinds { return slices.Clone(commands) }

// EncodeCommand writes a command as it stands in the log.
func EncodeCommand(c state.Command) []byte { return commands.Encode(c) }

// DecodeCommand reads a command, or returns state.ErrCommand or record.ErrDamaged.
func DecodeCommand(data []byte) (state.Command, error) { return commands.Decode(data) }

// IsLogin reports whether a command is an operator's login, which a new leader accepts before its clock is confirmed.
func IsLogin(command []byte) bool {
	kind, err := commands.ReadKind(command)
	if err != nil {
		return false
	}
	_, ok := kind.Empty().(*access.Login)
	return ok
}

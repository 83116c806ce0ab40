package machine

// This file says which function applies each command, and what is done when a deadline has passed.

import (
	"gongji/gateway/internal/fsm/apply/aging"
	"gongji/gateway/internal/fsm/apply/closing"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/people"
	"gongji/gateway/internal/fsm/apply/rebuild"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/state"
)

// handlers has exactly one function for each of the ledger's commands.
//
//nolint:gochecknoglobals // a table that nothing changes
var handlers = state.Handlers[*journal.Tx]{
	state.On(tick),
	state.On(visit.CreatePayment),
	state.On(visit.ConfirmPayment),
	state.On(visit.CancelPayment),
	state.On(visit.ResumePayments),
	state.On(visit.CompletePayment),
	state.On(visit.CreateRefund),
	state.On(visit.CloseRequest),
	state.On(visit.ReverseRequest),
	state.On(deliverParcels),
	state.On(deliverWithoutHolds),
	state.On(payer.ApplyCoreResult),
	state.On(payer.ApplyReturnResult),
	state.On(payer.ApplyCoverResult),
	state.On(payer.ApplyUnreturned),
	state.On(payer.ApplyReturnAttempt),
	state.On(payer.ForceRelease),
	state.On(updateInbox),

	state.On(payer.MakeGrant),
	state.On(payer.ApproveImport),
	state.On(payer.ImportGrants),
	state.On(payer.MakeTopUp),
	state.On(payer.ChangeGrant),
	state.On(payer.RevokeGrant),
	state.On(payer.AcceptGrant),
	state.On(payer.RenounceGrant),
	state.On(payer.SetOrder),
	state.On(payer.EndInsurance),
	state.On(payer.SweepGrants),
	state.On(payer.ForgetMissing),
	state.On(payer.EndWallets),
	state.On(payer.RebuildIndex),
	state.On(payer.MakeMandate),
	state.On(payer.EndMandates),
	state.On(visit.EndPeerCheck),
	state.On(visit.CollectPremiums),
	state.On(visit.ApplyPremiumReport),
	state.On(visit.ReportPremiums),

	state.On(people.SetRules),
	state.On(people.WithdrawRules),
	state.On(people.SetInstitutions),
	state.On(setDirectory),
	state.On(people.OpenAccounts),
	state.On(people.CorrectOpenings),
	state.On(payer.SetStanding),
	state.On(people.PostEntries),

	state.On(resumeLink),
	state.On(rebuild.BeginEpoch),
	state.On(rebuild.KeepDifferences),
	state.On(rebuild.AcceptDifferences),
	state.On(recordLeader),
	state.On(aging.CutArchive),
	state.On(aging.SealArchive),
	state.On(aging.DropArchive),
	state.On(aging.ConfirmArchives),

	state.On(aging.CutPayments),
	state.On(aging.SealPayments),
	state.On(aging.ConfirmPayments),
	state.On(aging.DropPayments),
	state.On(recall),
	state.On(people.NameKeys),
	state.On(people.StartRotation),
	state.On(people.ConfirmKey),
	state.On(people.StageRotation),
	state.On(people.RotatePage),
	state.On(people.DestroyKey),
	state.On(people.ApplyDestructionReport),

	state.On(registerPlatform),
	state.On((*journal.Tx).RevokePlatform),
	state.On((*journal.Tx).SpendNonce),
	state.On((*journal.Tx).WriteAuditBatch),
	state.On((*journal.Tx).KeepCheckpoint),
	state.On((*journal.Tx).ForgetAudit),
	state.On((*journal.Tx).ConfirmAudit),
	state.On((*journal.Tx).DropAudit),
	state.On(putOperator),
	state.On((*journal.Tx).SetOperatorState),
	state.On((*journal.Tx).ApplyLogin),
	state.On((*journal.Tx).UseSession),
	state.On((*journal.Tx).ProposeAct),
	state.On((*journal.Tx).DecideAct),
	state.On((*journal.Tx).ApplyOperatorCommand),
	state.On((*journal.Tx).ProposeChange),
	state.On((*journal.Tx).ApproveAct),

	state.On(upgradeFormat),
	state.On((*journal.Tx).AllowAddress),
	state.On((*journal.Tx).SetAddresses),
	state.On((*journal.Tx).RecordDelivery),
	state.On((*journal.Tx).RetryNotices),
	state.On((*journal.Tx).SetNoticeKinds),

	state.On(closing.ReportDay),
	state.On(closing.CloseDay),
	state.On(closing.AmendDays),
	state.On(closing.RepeatMovements),

	state.On(closing.PledgeRound),
	state.On(closing.DropRound),
	state.On(closing.KeepRound),
	state.On(closing.MarkTransfers),
	state.On(closing.JudgeRound),
	state.On(closing.SettleIrregular),
	state.On(closing.ConfirmRound),
	state.On(closing.AddConfirmations),

	state.On(closing.StartCenter),
	state.On(closing.BeginCenter),
	state.On(closing.AddDeposits),
	state.On(closing.CutOff),
	state.On(closing.RestoreLines),
	state.On(closing.RouteDay),
	state.On(closing.JoinEpoch),
	state.On(closing.KeepDeposits),
	state.On(closing.KeepHead),
	state.On(closing.Certify),
	state.On(closing.CheckSettlement),
	state.On(closing.AcceptSettlement),
	state.On(closing.KeepDispute),
	state.On(closing.Instruct),
	state.On(closing.BookBank),
	state.On(closing.KeepBankMarks),

	state.On((*journal.Tx).OrderMembers),
	state.On((*journal.Tx).EndMembers),

	state.On((*journal.Tx).SetUpkeep),
	state.On((*journal.Tx).ResealIssuer),
	state.On((*journal.Tx).OrderRenewal),
	state.On((*journal.Tx).NoteRenewal),
	state.On((*journal.Tx).VetoKeys),
	state.On((*journal.Tx).NoteVerification),
	state.On((*journal.Tx).InviteNode),
	state.On((*journal.Tx).ClaimInvitation),
	state.On((*journal.Tx).AdmitNode),

	state.On(pauseRegion),
	state.On(reopenRegion),
	state.On(askAgain),
	state.On(retryRefund),

	state.On(aging.OrderDeletion),
	state.On(aging.SignDeletion),
	state.On(aging.DeletePersons),
	state.On(aging.ReportDeletion),
	state.On(aging.OffloadArchives),

	state.On((*journal.Tx).RaiseFoundAlarm),
	state.On(payer.ResolveAlarm),

	state.On(rebuild.NameHistory),
	state.On(rebuild.MarkRestored),
	state.On(rebuild.Supersede),
	state.On(rebuild.MergeNotes),
	state.On(rebuild.AttributeHolds),
	state.On(payer.MarkCore),
	state.On(rebuild.BeginRecovery),
	state.On(rebuild.Rebuild),
	state.On(rebuild.ReportSource),
	state.On(rebuild.FinishRecovery),
	state.On(rebuild.FollowRecovery),
	state.On(rebuild.AttributeHold),
	state.On(visit.IgnorePeer),
	state.On(people.ConfirmName),
	state.On(people.EnterLifeEvents),
}

// deadlines says what is done when the deadline of a record has passed.
//
//nolint:gochecknoglobals // a table that nothing changes
var deadlines = state.Deadlines[*journal.Tx]{
	state.DuePayment:      unlessFrozen(visit.ExpirePayment),
	state.DueHold:         unlessFrozen(payer.ExpireHold),
	state.DuePremium:      unlessFrozen(visit.ExpirePremium),
	state.DueRefund:       unlessFrozen(visit.ExpireRefund),
	state.DueReturn:       unlessFrozen(payer.ExpireReturn),
	state.DueGrant:        unlessFrozen(payer.ExpireGrant),
	state.DueCover:        unlessFrozen(payer.ExpireCover),
	state.DueSuspense:     unlessFrozen(payer.RetrySuspenseReturn),
	state.DueDoubt:        unlessFrozen(expireDoubt),
	state.DueUnattributed: unlessFrozen(rebuild.RaiseUnattributed),
	state.DueNotices:      (*journal.Tx).ForgetNotices,
	state.DueFeed:         (*journal.Tx).ForgetFeed,
	state.DueOperator:     (*journal.Tx).ExpireSessionOrAct,
}

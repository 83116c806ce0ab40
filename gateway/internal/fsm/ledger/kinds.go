package ledger

import "gongji/gateway/internal/fsm/state"

// commands is every command of the region's log: its number, and how it is applied. The numbers stand in logs and are
// never reused. A node that meets one that it does not know stops, since skipping it would make its state differ;
// so every new kind says since which data format it exists.
//
//nolint:gochecknoglobals // a table that nothing changes
var commands = state.Registry[*tx]{
	state.On(1, (*tx).tick),
	state.On(2, (*tx).createPayment),
	state.On(3, (*tx).confirmPayment),
	state.On(4, (*tx).cancelPayment),
	state.On(125, (*tx).resumePayments).Since(FormatNotices),
	state.On(20, (*tx).completePayment),
	state.On(17, (*tx).createRefund),
	state.On(5, (*tx).deliverParcels),
	state.On(120, (*tx).deliverWithoutHolds).Since(FormatNotices),
	state.On(6, (*tx).applyCoreResult),
	state.On(18, (*tx).applyReturnResult),
	state.On(180, (*tx).applyCoverResult).Since(FormatCovers),
	state.On(222, (*tx).keepUnreturned).Since(FormatRoutine),
	state.On(15, (*tx).forceRelease),
	state.On(240, (*tx).updateInbox).Since(FormatInbox),

	state.On(7, (*tx).makeGrant),
	state.On(220, (*tx).makeTopUp).Since(FormatWallet),
	state.On(8, (*tx).changeGrant),
	state.On(9, (*tx).revokeGrant),
	state.On(10, (*tx).acceptGrant),
	state.On(24, (*tx).renounceGrant),
	state.On(11, (*tx).setOrder),
	state.On(25, (*tx).endInsurance),
	state.On(26, (*tx).sweepGrants),
	state.On(221, (*tx).forgetMissing).Since(FormatRoutine),
	state.On(27, (*tx).rebuildIndex),
	state.On(29, (*tx).makeMandate),
	state.On(30, (*tx).endMandates),
	state.On(224, (*tx).endPeerCheck).Since(FormatRoutine),
	state.On(31, (*tx).collectPremiums),
	state.On(32, (*tx).applyPremiumReport),
	state.On(33, (*tx).reportPremiums).Since(FormatAlarms),

	state.On(12, (*tx).setRules),
	state.On(40, (*tx).withdrawRules),
	state.On(250, (*tx).setInstitutions).Since(FormatWallet),
	state.On(13, (*tx).setDirectory),
	state.On(14, (*tx).openAccounts),
	state.On(23, (*tx).setStanding),
	state.On(90, (*tx).postEntries).Since(FormatNotices),

	state.On(16, (*tx).resumeLink),
	state.On(60, (*tx).beginEpoch),
	state.On(61, (*tx).keepDifferences),
	state.On(62, (*tx).acceptDifferences),
	state.On(65, (*tx).recordLeader),
	state.On(66, (*tx).cutArchive),
	state.On(67, (*tx).sealArchive),
	state.On(68, (*tx).dropArchive),
	state.On(69, (*tx).confirmArchives),

	state.On(160, (*tx).cutPayments).Since(FormatHistory),
	state.On(161, (*tx).sealPayments).Since(FormatHistory),
	state.On(162, (*tx).confirmPayments).Since(FormatHistory),
	state.On(163, (*tx).dropPayments).Since(FormatHistory),
	state.On(164, (*tx).recall).Since(FormatHistory),
	state.On(50, (*tx).nameKeys),
	state.On(51, (*tx).startRotation),
	state.On(52, (*tx).confirmKey),
	state.On(53, (*tx).stageRotation),
	state.On(54, (*tx).rotatePage),
	state.On(55, (*tx).destroyKey),
	state.On(56, (*tx).applyDestructionReport),

	state.On(70, (*tx).registerPlatform),
	state.On(71, (*tx).RevokePlatform),
	state.On(72, (*tx).SpendNonce),
	state.On(75, (*tx).WriteAuditBatch),
	state.On(76, (*tx).KeepCheckpoint),
	state.On(77, (*tx).ForgetAudit),
	state.On(95, (*tx).ConfirmAudit).Since(FormatNotices),
	state.On(96, (*tx).DropAudit).Since(FormatNotices),
	state.On(78, (*tx).PutOperator),
	state.On(79, (*tx).SetOperatorState),
	state.On(80, (*tx).ApplyLogin),
	state.On(81, (*tx).UseSession),
	state.On(82, (*tx).ProposeAct),
	state.On(83, (*tx).DecideAct),
	state.On(84, (*tx).ApplyOperatorCommand),
	state.On(91, (*tx).ProposeChange).Since(FormatNotices),
	state.On(92, (*tx).ApproveAct).Since(FormatNotices),

	state.On(100, (*tx).upgradeFormat),
	state.On(101, (*tx).allowAddress).Since(FormatNotices),
	state.On(102, (*tx).setAddresses).Since(FormatNotices),
	state.On(103, (*tx).recordDelivery).Since(FormatNotices),
	state.On(104, (*tx).retryNotices).Since(FormatNotices),
	state.On(230, (*tx).setNoticeKinds).Since(FormatWallet),

	state.On(150, (*tx).reportDay).Since(FormatNotices),
	state.On(151, (*tx).closeDay).Since(FormatNotices),
	state.On(152, (*tx).amendDays).Since(FormatNotices),
	state.On(153, (*tx).repeatMovements).Since(FormatNotices),

	state.On(170, (*tx).pledgeRound).Since(FormatNotices),
	state.On(171, (*tx).dropRound).Since(FormatNotices),
	state.On(172, (*tx).keepRound).Since(FormatNotices),
	state.On(173, (*tx).markTransfers).Since(FormatNotices),
	state.On(174, (*tx).judgeRound).Since(FormatAlarms),
	state.On(175, (*tx).settleIrregular).Since(FormatAlarms),
	state.On(176, (*tx).confirmRound).Since(FormatInbox),
	state.On(177, (*tx).addConfirmations).Since(FormatInbox),

	state.On(110, (*tx).OrderMembers).Since(FormatNotices),
	state.On(111, (*tx).EndMembers).Since(FormatNotices),

	state.On(130, (*tx).pauseRegion).Since(FormatNotices),
	state.On(131, (*tx).reopenRegion).Since(FormatNotices),
	state.On(132, (*tx).askAgain).Since(FormatNotices),
	state.On(133, (*tx).retryRefund).Since(FormatNotices),

	state.On(185, (*tx).orderDeletion).Since(FormatHistory),
	state.On(186, (*tx).signDeletion).Since(FormatHistory),
	state.On(187, (*tx).deletePersons).Since(FormatHistory),
	state.On(188, (*tx).reportDeletion).Since(FormatHistory),
	state.On(189, (*tx).offloadArchives).Since(FormatHistory),

	state.On(190, (*tx).raiseFoundAlarm).Since(FormatAlarms),
	state.On(191, (*tx).resolveAlarm).Since(FormatAlarms),

	state.On(200, (*tx).nameHistory).Since(FormatRecovery),
	state.On(201, (*tx).markRestored).Since(FormatRecovery),
	state.On(202, (*tx).supersede).Since(FormatRecovery),
	state.On(203, (*tx).rebuildNotes).Since(FormatRoutine),
	state.On(204, (*tx).attributeHolds).Since(FormatRoutine),
	state.On(205, (*tx).markCore).Since(FormatRoutine),
	state.On(210, (*tx).beginRecovery).Since(FormatRecovery),
	state.On(211, (*tx).rebuild).Since(FormatRecovery),
	state.On(212, (*tx).reportSource).Since(FormatRecovery),
	state.On(213, (*tx).finishRecovery).Since(FormatRecovery),
	state.On(214, (*tx).followRecovery).Since(FormatRecovery),
	state.On(215, (*tx).attributeHold).Since(FormatRecovery),
	state.On(216, (*tx).ignorePeer).Since(FormatRecovery),
	state.On(223, (*tx).confirmName).Since(FormatRoutine),
	state.On(234, (*tx).enterLifeEvents).Since(FormatWallet),
}

// EncodeCommand writes a command as it stands in the log.
func EncodeCommand(c state.Command) []byte { return commands.Encode(c) }

// DecodeCommand reads a command, or returns state.ErrCommand or record.ErrDamaged.
func DecodeCommand(data []byte) (state.Command, error) { return commands.Decode(data) }

// deadlines says what is done when the deadline of a record has passed.
//
//nolint:gochecknoglobals // a table that nothing changes
var deadlines = state.Deadlines[*tx]{
	state.DuePayment:      unlessFrozen((*tx).expirePayment),
	state.DueHold:         unlessFrozen((*tx).expireHold),
	state.DuePremium:      unlessFrozen((*tx).expirePremium),
	state.DueRefund:       unlessFrozen((*tx).expireRefund),
	state.DueReturn:       unlessFrozen((*tx).expireReturn),
	state.DueGrant:        unlessFrozen((*tx).expireGrant),
	state.DueCover:        unlessFrozen((*tx).expireCover),
	state.DueDoubt:        unlessFrozen((*tx).expireDoubt),
	state.DueUnattributed: unlessFrozen((*tx).raiseUnattributed),
	state.DueNotices:      (*tx).forgetNotices,
	state.DueFeed:         (*tx).forgetFeed,
	state.DueOperator:     (*tx).ExpireSessionOrAct,
}

// Code generated from package alarmkind; DO NOT EDIT.

package ledger

// The kinds of alarms. To add one, see package alarmkind.
const (
	AlarmShortfall            = "shortfall"             // ID: payment
	AlarmShortfallReversed    = "shortfall_reversed"    // ID: payment
	AlarmCaptureFailed        = "capture_failed"        // ID: hold
	AlarmClaim                = "claim"                 // ID: hold or payment
	AlarmCoreWon              = "core_won"              // ID: hold, or payment in the visit region
	AlarmHoldForgotten        = "hold_forgotten"        // ID: hold
	AlarmCoreLacks            = "core_lacks"            // ID: hold, or the payment of a premium
	AlarmLimitUncovered       = "limit_uncovered"       // ID: grant
	AlarmCorrectionPending    = "correction_pending"    // ID: import
	AlarmCorrectionIncomplete = "correction_incomplete" // ID: import
	AlarmCorrectionExcess     = "correction_excess"     // ID: grant
	AlarmGrantsEnding         = "grants_ending"         // ID: day and number of grants
	AlarmQuotaExceeded        = "quota_exceeded"        // ID: grant
	AlarmRefundWaits          = "refund_waits"          // ID: refund
	AlarmRefundInDoubt        = "refund_in_doubt"       // ID: suspense item
	AlarmArchiveNeeded        = "archive_needed"        // ID: hold or payment
	AlarmRefundFailed         = "refund_failed"         // ID: refund
	AlarmNodeDiverged         = "node_diverged"         // ID: node and interval
	AlarmUnattributed         = "hold_unattributed"     // ID: hold
	AlarmRecoveryIncomplete   = "recovery_incomplete"   // ID: hold or payment
	AlarmPossibleDuplicate    = "possible_duplicate"    // ID: payment or refund
	AlarmPayoutsUnknown       = "payouts_unknown"       // ID: generation
	AlarmBillsUnknown         = "bills_unknown"         // ID: generation
	AlarmPaidTwice            = "paid_twice"            // ID: recovered payment
	AlarmEvidenceRejected     = "evidence_rejected"     // ID: peer and generation
	AlarmDaysUnchecked        = "days_unchecked"        // ID: first day, last day and generation
	AlarmDayDisputed          = "day_disputed"          // ID: peer and day
	AlarmClearingLate         = "clearing_late"         // ID: peer and month
	AlarmTransferLate         = "transfer_late"         // ID: round and peer
	AlarmSettlementDiffers    = "settlement_differs"    // ID: hold
	AlarmDayDiffers           = "day_differs"           // ID: peer and day
	AlarmExtractWrong         = "extract_wrong"         // ID: settlement
	AlarmCenterForked         = "center_forked"         // ID: settlement
	AlarmCenterHalted         = "center_halted"         // ID: epoch
	AlarmBankDiffers          = "bank_differs"          // ID: reference or bank entry, and what is wrong
	AlarmReceiptUnpaid        = "receipt_unpaid"        // ID: round and peer
	AlarmRoundDropped         = "round_dropped"         // ID: round
	AlarmRoundOverlaps        = "round_overlaps"        // ID: round
	AlarmRoundDisputed        = "round_disputed"        // ID: round
	AlarmRoundUnverified      = "round_unverified"      // ID: round
	AlarmRoundStalled         = "round_stalled"         // ID: round, or round and organizer
	AlarmPremiumUndecided     = "premium_undecided"     // ID: payment
	AlarmPremiumTwice         = "premium_twice"         // ID: payment
	AlarmPremiumPartial       = "premium_partial"       // ID: payment
	AlarmPremiumClaimed       = "premium_claimed"       // ID: payment
	AlarmPremiumLost          = "premium_lost"          // ID: payment
	AlarmPremiumRefunded      = "premium_refunded"      // ID: payment
	AlarmPremiumOwed          = "premium_owed"          // ID: payment
	AlarmReceiptForked        = "receipt_forked"        // ID: peer
	AlarmHistoryLost          = "history_lost"          // ID: peer
	AlarmLinkAnew             = "link_anew"             // ID: peer
	AlarmDifferences          = "differences"           // ID: peer
	AlarmMemberRevoked        = "member_revoked"        // ID: member
	AlarmPersonDuplicate      = "person_duplicate"      // ID: internal numbers of both people
	AlarmPersonTwice          = "person_twice"          // ID: internal number of the person
)

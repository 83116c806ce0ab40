// Package ledger is the region's replicated state machine. Its commands change the state and add messages to the
// outboxes.
//
// Apply is deterministic. The leader that proposes a command puts every random value, secret and clock reading into
// the command. The regional rules and the directory are also part of the state. External work, such as messages to
// other regions and calls to a core system, is only recorded here. Package exchange performs that work on the leader
// and proposes the results as commands.
//
// Text that Apply writes to the state must not change between releases, because nodes of different releases compare
// state digests. This includes the Outcome of every command that needs dual control, which is stored with its
// approval request.
//
// Package state provides the framework of the state machine. Package access implements the part of the state that is
// independent of payments.
//
// # Files by feature
//
// In general, apply_*.go applies commands, command_*.go declares them, records_*.go declares stored records, and
// view_*.go reads the state. walk_gen.go is generated.
//
//   - Framework: ledger.go, kinds.go (the list of all commands), tx.go, keys.go (keys of records), keyhints.go,
//     command.go, records.go, records_times.go, view.go.
//   - Payments (visit region): apply_payment.go, apply_complete.go, apply_resume.go, command_resume.go.
//   - Holds and limits (payer's region): apply_hold.go, holdcheck.go, verdict.go, apply_use.go, view_quota.go,
//     apply_room.go, command_room.go.
//   - Virtual limits: apply_reserve.go, apply_cover.go, records_cover.go, reserveyears.go, walletreturn.go.
//   - Top-ups: apply_topup.go, records_topup.go, view_topup.go.
//   - Benefit year, months and newer decline codes: periods.go, peercodes.go.
//   - Refunds: apply_refund.go (visit region), apply_return.go (payer's region), command_refund.go,
//     records_refund.go, view_refund.go.
//   - Grants: apply_grant.go, apply_grantend.go, apply_index.go, apply_sweep.go, command_grant.go,
//     command_grantend.go, records_index.go, view_index.go.
//   - Mandates and premiums: apply_mandate.go, apply_mandatenotice.go, apply_premium.go, season.go, premiumdoubt.go,
//     premiumregister.go, premiumuse.go, premiumyear.go, command_premium.go, records_premium.go, view_premium.go.
//   - Suspense items: apply_suspense.go.
//   - People and embedded accounts: apply_admin.go, apply_entry.go, command_entry.go, view_accounts.go.
//   - Life events: apply_life.go, apply_renumber.go, command_life.go, view_life.go.
//   - Rules: apply_rules.go, command_rules.go.
//   - Institutions: apply_institution.go, command_institution.go, view_institution.go.
//   - Checks of new grants, and aliases of regions: binding.go, alias.go.
//   - Links and the directory: apply_link.go, violation.go, apply_directory.go, apply_revoked.go, keyhistory.go,
//     command_link.go, records_keyhistory.go.
//   - Notices (webhooks): apply_notice.go, apply_optionalnotice.go, apply_subscription.go, records_notice.go.
//   - The supervision feed: apply_feed.go, records_feed.go.
//   - Business days: apply_pairday.go, pairday.go, daydigest.go, daylist.go, records_pairday.go, records_daylist.go.
//   - Clearing: clearing.go, apply_verdict.go, apply_irregular.go, records_clearing.go, records_irregular.go.
//   - Net rounds: apply_netround.go, records_netround.go.
//   - Statements and searches: statement.go, statementrows.go, view_find.go, view_search.go.
//   - Evidence and archives: apply_evidence.go, apply_archive.go, subject.go, command_archive.go, records_request.go.
//   - Payment archives: apply_bundle.go, apply_recall.go, bundle.go, bundlepayment.go, bundlerows.go,
//     records_bundle.go.
//   - Alarm events and pauses: alarm.go, apply_alarm.go, apply_pause.go, records_alarm.go, records_pause.go.
//   - Keys: apply_keys.go, apply_destroy.go, tokens.go, command_keys.go, command_destroy.go, records_keys.go,
//     records_destroy.go, view_keys.go.
//   - Recovery after a restore: apply_recovery.go, apply_history.go, apply_linkrecovery.go, blank.go, freeze.go,
//     rebuild.go, rebuildclaims.go, rebuildhold.go, rebuildpayment.go, retry.go, suspects.go,
//     command_linkrecovery.go, records_rebuild.go, records_recovery.go,
//     view_kept.go.
//   - Data format upgrades: apply_upgrade.go, records_upgrade.go.
package ledger

package auditwriter

// knownEvents are the events whose counters exist from the start. TestSeriesFromTheStart in gateway/node finds one
// that is missing.
var knownEvents = []string{
	"act_approved", "act_ended", "act_expired", "act_proposed", "act_rejected", "alarm", "alarm_resolved",
	"archive_differs", "round_refused", "round_left_out", "round_abandoned", "movement_moved", "cut_off_corrected",
	"audit_overflow", "book_entries", "book_entry", "difference", "directory_ages", "directory_certificate",
	"directory_in_force", "directory_refused", "evidence_incomplete", "evidence_opened", "evidence_read",
	"front_header_refused", "front_refused", "impersonation", "index_rebuild", "key_came_back", "key_destroy_refused",
	"key_destroyed", "key_missing", "keys_away", "keys_back", "keys_variable_time", "leadership_began", "link_stopped",
	"login", "login_refused", "logout", "members_cancelled", "members_ended", "members_ordered", "message_refused",
	"notice_address_allowed", "notice_address_withdrawn", "notices_retried", "operator_act", "operator_locked_out",
	"operator_put", "operator_refused", "operator_state", "parcel_lost", "parcel_refused", "people_imported",
	"platform_refused", "request_not_kept", "rotation_cancelled", "rotation_forgotten", "rotation_key_in_force",
	"rotation_stalled", "rotation_started", "rules_set", "rules_withdrawn", "session_expired", "standing_set",
	"sweep_late", "ticket_refused", "day_closed", "round_cleared", "payments_read", "payments_told", "persons_opened",
	"paused", "reopened", "hold_asked_again", "refund_retried", "console_opened",
	"institutions_imported", "institutions_removed", "life_event", "beneficiary_renumbered", "supervision_read",
	"recovery_begun", "recovery_finished", "hold_attributed", "peer_ignored", "link_followed", "bill_unchecked",
	"citizen_read", "force_release",
}

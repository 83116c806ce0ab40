package overview

//go:generate go test . -count=1 -run ^TestConsoleKnowsEveryTitle$ -rewrite

// This file finds the section of the manual that explains a node's finding.

import (
	"regexp"
	"strings"

	"gongji/gateway/client/admin"
)

// findingRunbooks has the section for the findings of a step whose English text contains some words. The first match
// counts. The page about the health check explains the steps that are not listed.
var findingRunbooks = []struct{ step, words, manual string }{
	{"backup", "target is empty", "backup.md#an-empty-or-new-target"},
	{"backup", "is not fenced", "recovery.md#restore-at-another-site"},
	{"certificates", "platform certificates", "../limits.md#platform-api"},
	{"certificates", "", "keys.md#node-certificates"},
	{"clearing", "names no clearing center", "clearing.md#change-over-to-a-center"},
	{"clearing", "no bank account", "directory.md#clearing-center-bank-accounts-and-successors"},
	{"clearing", "center was restored", "clearing.md#a-restored-or-new-center"},
	{"clock", "time is in the future", "nodes.md#repair-a-log-time-in-the-future"},
	{"clock", "", "nodes.md#after-a-start"},
	{"database", "", "../core-sql.md#failover-and-switchover"},
	{"keys", "has expired or was revoked", "keys.md#replace-signing-and-encryption-keys"},
	{"node", "belongs to another history", "recovery.md#a-node-has-another-clusters-folder"},
	{"notices", "", "operators.md#troubleshoot-failed-deliveries"},
	{"opening", "", "../rules.md#the-opening-balance"},
	{"output", "", "../reference/hangs.md"},
	{"payments", "disks of all nodes", "nodes.md#a-disk-fills-up"},
	{"payments", "directory has paused", "directory.md#which-regions-can-pay-each-other"},
	{"payments", "need inboxes", "upgrade.md#change-over-to-inboxes"},
	{"payments", "Kafka topic setting", "../kafka.md#settings-that-stop-payments"},
	{"platforms", "", "operators.md#key-permissions"},
	{"recovery", "", "backup.md#special-cases-of-a-restore"},
	{"rules", "are a sample", "../rules.md#write-a-version"},
	{"rules", "premium without its year", "payments.md#the-amount-of-a-premium"},
	{"safe", "", "setup.md#encrypt-the-safe-later"},
	{"staff", "have no token", "operators.md#require-certificates"},
	{"staff", " active", "operators.md#add-lock-and-remove-operators"},
	{"staff", "", "operators.md#maintain-certificates"},
	{"traces", "", "../reference/hangs.md"},
	{"upkeep", "keys in the backup", "backup.md#the-keys-in-the-backup"},
	{"upkeep", "three recovery keys", "backup.md#the-keys-in-the-backup"},
	{"upkeep", "cannot be sent to a node", "keys.md#a-node-lacks-a-key"},
	{"upkeep", "the backup failed", "backup.md#verify"},
	{"upkeep", "weekly verification", "backup.md#verify"},
	{"upkeep", "rotation is stalled", "keys.md#a-rotation-is-stalled"},
	{"upkeep", "did not request", "keys.md#veto-a-key"},
	{"upkeep", "veto", "keys.md#veto-a-key"},
	{"upkeep", "renew", "keys.md#replace-signing-and-encryption-keys"},
	{"upkeep", "next public key", "keys.md#replace-signing-and-encryption-keys"},
	{"upkeep", "", "keys.md#upkeep"},
}

var citedRunbook = regexp.MustCompile(`docs/operations/([\w/-]+\.md)`)

// findRunbook returns the listed section, or else the page that the finding cites, or else nothing.
func findRunbook(f admin.Finding) string {
	for _, r := range findingRunbooks {
		if r.step == f.Step && strings.Contains(f.What.EN, r.words) {
			return r.manual
		}
	}
	if cited := citedRunbook.FindStringSubmatch(f.Fix.EN); cited != nil {
		return cited[1]
	}
	return ""
}

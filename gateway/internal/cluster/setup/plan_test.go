package setup_test

import (
	"strings"
	"testing"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/cluster/setup"
)

// TestApprovalOfARestoreExpires: an abandoned restore that starts days later must not begin a recovery, which
// would fence the region that is running then.
func TestApprovalOfARestoreExpires(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, time.March, 1, 0, 0, 0, 0, time.UTC)
	r := setup.Restored{Approvers: []string{"chen", "lin"}, Events: []setup.Event{
		{At: at, What: "plan_approved"}, {At: at.Add(20 * time.Hour), What: "node_joined"},
	}}
	if !r.IsValid(at.Add(23*time.Hour)) || r.IsValid(at.Add(25*time.Hour)) {
		t.Error("the approval must last one day")
	}
	if r.Approvers[1] = "chen"; r.IsValid(at) {
		t.Error("one person counts twice")
	}
}

func TestPastedTextIsAccepted(t *testing.T) {
	t.Parallel()
	token := setup.Token{
		Addr: "[::1]:18001", Node: "bj-2", Anchor: strings.Repeat("a", 32), Secret: strings.Repeat("1", 32),
	}
	plan := setup.Plan{Invitation: "11111111-aaaaaaaa-22222222-bbbbbbbb"}
	for _, paste := range []func(string) string{
		func(s string) string { return " " + s + " \r\n" },
		func(s string) string { return s[:30] + "\r\n  " + s[30:] },
		func(s string) string { return "\ufeff“" + s + "\u200b”。" },
		strings.NewReplacer("-", "–", ":", "：", "1", "１").Replace,
	} {
		for _, before := range []string{"", "  gateway region join "} {
			if got, _ := setup.ParseToken(before + paste(token.String())); got != token {
				t.Errorf("%q is read as %v", paste(token.String()), got)
			}
		}
		if err := plan.Compare(emm.New(), []string{paste(plan.Invitation)}); err != nil {
			t.Errorf("%q: %v", paste(plan.Invitation), err)
		}
		if _, ok := setup.ParseToken(paste(strings.TrimSuffix(token.String(), "1"))); ok {
			t.Error("a truncated token is accepted")
		}
	}
}

package rulebook_test

import (
	"fmt"
	"strings"
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
)

// TestRulesListEveryPeer: the rules can list a pair with every other member of a full directory.
func TestRulesListEveryPeer(t *testing.T) {
	t.Parallel()
	var doc strings.Builder
	doc.WriteString(document(t, "310000") + "  pairs: a test\npairs:\n")
	for i := range federation.MembersMax - 1 {
		fmt.Fprintf(&doc, "- {region: \"%d\", from: 2026-01-01, until: 2036-01-01}\n", 320100+100*i)
	}
	rules, err := rulebook.Read([]byte(doc.String()))
	if err != nil {
		t.Fatal(err)
	}
	data, err := policy.EncodeRules(rules)
	if err == nil {
		rules, err = policy.DecodeRules(data)
	}
	if err != nil || len(rules.Pairs) != federation.MembersMax-1 {
		t.Errorf("%d pairs: %v", len(rules.Pairs), err)
	}
}

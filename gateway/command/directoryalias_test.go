package command_test

import (
	"os"
	"strings"
	"testing"

	"gongji/federation/root"
)

// TestClearingRolesFromDraftToSignature: a new federation has a center, and the signers see each change.
func TestClearingRolesFromDraftToSignature(t *testing.T) {
	t.Parallel()
	o := newTestOffice(t)
	expect := func(want string, lines ...string) {
		t.Helper()
		o.must(lines[:len(lines)-1]...)
		o.story.Reset()
		if o.must(lines[len(lines)-1]); !strings.Contains(o.story.String(), want) {
			t.Errorf("want %q in:\n%s", want, o.story.String())
		}
	}
	expect("110000 was chosen as the clearing center", "init --draft @v1.json",
		"add-region --draft @v1.json --offer @110000.json")
	o.must("add-region --draft @v1.json --offer @310000.json")
	holder := " --bank-holder " + strings.Repeat("甲", root.BankTextMax/len("甲")) + " --bank 测试银行"
	expect("310000 is the CLEARING CENTER (epoch 1)",
		"alias 310000 --draft @v1.json --center --add-account 770011,880011 --bank-account 990011"+holder,
		o.signLine("v1.json", "a", "v1.signed", ""), o.signLine("v1.signed", "b", "v1.signed", ""), "show @v1.signed")

	const next = " --draft @v2.json --previous @v1.signed"
	o.mustRefuse("close-region 310000"+next, "set-protocol 310000 --protocol 1"+next,
		"alias 310000 --bank-account 990022"+next, "alias 310000"+next)
	sign := o.signLine("v2.json", "a", "v2.signed", " --previous @v1.signed")
	expect(`BANK ACCOUNT CHANGED from "990011"`, "alias 310000 --bank-account 990022"+holder+next, sign)
	expect(`from ["770011" "880011"] to ["880011"]`, "alias 310000 --remove-account 770011"+next, sign)
	o.mustRefuse("alias 110000 --bank-account 9900-22"+holder+next,
		"alias 110000 --bank-account 660011 --add-account 880011"+holder+next)
	expect(`310000 and 110000 SHARE THE BANK ACCOUNT "880011"`,
		"alias 110000 --shared-account --bank-account 880011"+holder+next, sign)
	expect("310000 is the SUCCESSOR of 110000", "close-region 110000 --successor 310000"+next, sign)
	o.mustRefuse("resume 110000" + next)

	text, err := os.ReadFile(o.path("v2.json"))
	if err != nil {
		t.Fatal(err)
	}
	o.writeFile("v2.json", strings.Replace(string(text), "clearing:center:1", "clearing:31", 1))
	o.mustRefuse(sign)
}

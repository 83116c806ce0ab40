package command_test

import (
	"fmt"
	"os"
	"regexp"
	"testing"
)

const onDraft = " --draft @office/draft.json --previous @office/directory.json"

func (r *trial) admit(code, flags string, patterns ...string) {
	r.t.Helper()
	r.must(fmt.Sprintf("office admit @%s/request.json --region %[1]s %s", code, flags)+asAuthority, patterns...)
}

func (r *trial) publish(patterns ...string) {
	r.t.Helper()
	r.must(signAs("a"), patterns...)
	r.must(signAs("b"))
	r.must(publishLine)
}

// removeInboxes changes a draft into one of an earlier release, whose members use pair topics and have no center.
func (r *trial) removeInboxes(draft string) {
	r.t.Helper()
	text, err := os.ReadFile(r.path(draft))
	r.check(err)
	text = regexp.MustCompile(`"protocol": ?5`).ReplaceAll(text, []byte(`"protocol": 1`))
	r.write(draft, regexp.MustCompile(`"clearing:center:1"`).ReplaceAllString(string(text), ""))
}

// TestOfficeUsesInboxes: a new federation uses inboxes and needs no entries. admit opens only the pairs that it
// is asked for, and rejects the request of a release without inboxes.
func TestOfficeUsesInboxes(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	for _, code := range []string{"110000", "310000", "350100", "440100"} {
		r.initRegion(code)
	}
	r.admit("110000", "--with all", "reads an inbox")
	r.admit("310000", "--with all", "OPEN without an entry.*110000-310000")
	r.publish("2 members, 1 pairs", "pair entries: 0")
	r.admit("350100", "--with 110000", "pair 110000-350100 opens", "keep them closed.*310000-350100")
	text, err := os.ReadFile(r.path("440100/request.json"))
	r.check(err)
	r.write("440100/request.json", regexp.MustCompile(`"protocol": ?5`).ReplaceAllString(string(text), `"protocol": 1`))
	r.mustRefuse("office admit @440100/request.json --region 440100"+asAuthority, "440100 has no inbox")
	r.must("directory open-pair 350100 all"+onDraft, "OPEN without an entry.*310000-350100")
	r.mustRefuse("directory prune-pairs --draft @office/draft.json", "--previous")
	r.publish()
	r.must("directory prune-pairs"+onDraft, `no longer need an entry \(1\)`)
	for _, protocol := range []string{"1", "6"} {
		r.mustRefuse("directory set-protocol 350100 --protocol "+protocol+onDraft, "only through inboxes.*只通过收件箱")
	}
	r.mustRefuse("directory close-pair 110000 999999"+onDraft, "999999 is not a member; check the code.*不是成员")
	r.must("help directory alias", "clearing:NN makes the region")
	r.must("directory close-pair 110000 310000"+onDraft, "pair 110000-310000 CLOSES.*关闭")
	r.must("directory show @office/versions/1.json", "version 1")
}

// TestInboxesOpenNoPair: a federation of an earlier release admits a member, and gives the others their inboxes.
func TestInboxesOpenNoPair(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	for _, code := range []string{"110000", "310000", "350100"} {
		r.initRegion(code)
	}
	r.admit("110000", "--with all")
	r.admit("310000", "--with all")
	r.removeInboxes("office/draft.json")
	r.publish("2 members, 0 pairs")
	r.admit("350100", "--with 110000", "pair 110000-350100 opens")
	r.must("directory set-protocol 110000,310000"+onDraft, "before you publish", `keep them closed \(2\)`)
	r.publish("3 members, 1 pairs")
}

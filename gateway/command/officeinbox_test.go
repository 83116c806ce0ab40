package command_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

const onDraft = " --draft @office/draft.json --previous @office/directory.json"

func (r *trial) admit(code, flags string, patterns ...string) string {
	r.t.Helper()
	return r.must(fmt.Sprintf("office admit @%s/request.json --region %[1]s %s", code, flags)+asAuthority, patterns...)
}

func (r *trial) publish(patterns ...string) {
	r.t.Helper()
	r.must(signAs("a"), patterns...)
	r.must(signAs("b"))
	r.must(publishLine)
}

// TestOfficeUsesInboxes: a new federation uses inboxes and needs no entries. The request of an earlier release
// gets pair entries, and admit opens only the pairs that it is asked for.
func TestOfficeUsesInboxes(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	for _, code := range []string{"110000", "310000", "350100"} {
		r.initRegion(code)
	}
	fingerprint := r.initRegion("440100")
	text, err := os.ReadFile(r.path("440100/request.json"))
	r.check(err)
	r.write("440100/request.json", regexp.MustCompile(`,\s*"protocol": ?5`).ReplaceAllString(string(text), ""))

	r.admit("110000", "--with all", "reads an inbox")
	r.admit("310000", "--with all", "OPEN without an entry.*110000-310000")
	r.publish("2 members, 1 pairs", "pair entries: 0")
	r.admit("350100", "--with 110000", "pair 110000-350100 opens", "keep them closed.*310000-350100")
	if said := r.admit("440100", "--with all", fingerprint, "pair 350100-440100 opens"); strings.Contains(said, "inbox") {
		t.Error(said)
	}
	r.must("directory open-pair 350100 all"+onDraft, "OPEN without an entry.*310000-350100")
	r.must("directory set-protocol 440100 --protocol 5"+onDraft, "before you publish")
	r.mustRefuse("directory set-protocol 440100 --protocol 6"+onDraft, "between 1 and 5")
	r.mustRefuse("directory prune-pairs --draft @office/draft.json", "--previous")
	r.publish()
	r.must("directory prune-pairs"+onDraft, `no longer need an entry \(4\)`, "less than a day old.*不满一天")
	r.check(os.Remove(r.path("office/draft.json")))
	r.ahead = 25 * time.Hour
	if said := r.must("directory prune-pairs" + onDraft); strings.Contains(said, "warning") {
		t.Error(said)
	}
	r.must("directory set-protocol 350100,440100 --protocol 1"+onDraft, "350100: no longer reads", "440100: no longer")
	r.mustRefuse("directory close-pair 110000 999999"+onDraft, "999999 is not a member; check the code.*不是成员")
	r.must("help directory alias", "clearing:NN makes the region")
	r.must("directory close-pair 110000 310000"+onDraft, "pair 110000-310000 CLOSES.*关闭")
	r.must("directory show @office/versions/1.json", "version 1")
}

// TestOfficeKeepsPairTopics: in a federation without inboxes, a new member gets one only on request.
func TestOfficeKeepsPairTopics(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	r.initRegion("110000")
	r.initRegion("310000")
	r.admit("110000", "--protocol 1")
	r.publish()
	if said := r.admit("310000", "--with all", "pair 110000-310000 opens"); strings.Contains(said, "inbox") {
		t.Error(said)
	}
}

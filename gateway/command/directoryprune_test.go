package command_test

import (
	"os"
	"strings"
	"testing"

	"gongji/crypto"
)

// TestDroppedKeysStayDropped: a key that prune-keys has removed does not return with the next offer of the same
// key ring, and it can still be revoked. The revocation cannot be signed away.
func TestDroppedKeysStayDropped(t *testing.T) {
	t.Parallel()
	o := newTestOffice(t)
	dropped := o.names[len(o.names)-4]
	sign := func(name, more string) {
		o.must(o.signLine(name+".json", "a", name+".signed", more), o.signLine(name+".signed", "b", name+".signed", more))
	}
	rotate := func() {
		o.makeKeys("110000", crypto.UseSign)
		o.writeOffer("110000")
		o.must("rotate --draft @v2.json --previous @v1.signed --offer @110000.json")
	}
	o.must("init --draft @v1.json", "add-region --draft @v1.json --offer @110000.json")
	sign("v1", "")
	rotate()
	o.now = o.now.AddDate(0, 0, 91)
	o.must("renew --draft @v2.json", "prune-keys --draft @v2.json")
	rotate()
	o.mustRefuse("revoke 110000 --draft @v2.json --key " + dropped)
	o.must("revoke 110000 --draft @v2.json --from @v1.signed --key " + dropped)
	sign("v2", " --previous @v1.signed")

	o.must("renew --draft @v3.json --previous @v2.signed")
	text, err := os.ReadFile(o.path("v3.json"))
	if err != nil {
		t.Fatal(err)
	}
	o.writeFile("v3.json", strings.Replace(string(text), `"revoked": true`, `"revoked": false`, 1))
	o.mustRefuse(o.signLine("v3.json", "a", "v3.signed", " --previous @v2.signed"))
	for _, want := range []string{dropped + " is removed", "must stay listed as revoked"} {
		if !strings.Contains(o.story.String(), want) {
			t.Errorf("no %q in:\n%s", want, o.story.String())
		}
	}
}

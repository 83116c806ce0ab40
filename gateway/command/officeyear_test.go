//go:build integration && !race

package command_test

import (
	"strings"
	"testing"
	"time"

	"gongji/federation"
)

// TestYearOfRenewals: four commands a round renew the keys of 400 members in a year. The signers' summary fits
// on a screen, and the directory keeps its room for growth. Quarterly rounds are larger and cheaper than monthly ones.
func TestYearOfRenewals(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 400)
	for quarter := range 4 {
		o.ahead += 90 * officeDay
		for i := quarter; i < len(o.members); i += 4 {
			o.members[i], _ = o.request(o.members[i])
		}
		o.must(o.renew)
		if said := o.must(signAs("a"), "routine renewals.*: 100;"); strings.Count(said, "\n") > 12 {
			t.Errorf("the summary of quarter %d:\n%s", quarter, said)
		}
		o.must(signAs("b"))
		o.must(publishLine)
		if size := len(o.readFile("office/directory.json")); size > federation.DirectoryMax*7/10 {
			t.Errorf("the directory of quarter %d has %d bytes", quarter, size)
		}
	}
	d := o.published()
	for _, m := range o.members {
		if k, _ := d.SignKey(federation.Region(m.code), time.Now().Add(o.ahead+30*officeDay)); k.ID != m.keys[0].ID {
			t.Errorf("%s signs with %q", m.code, k.ID)
		}
	}
	t.Logf("the directory has %d KiB", len(d.Signed())>>10)
}

//go:build integration && linux

package runbook_test

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/topology"
)

// connectTaxOffice corrects the year of Beijing's premium, and lets the tax office find and refund the payment.
func (f *federation) connectTaxOffice() {
	bj, blocks := f.beijing, f.page("payments.md", "Connect the tax office").blocks(3)
	f.run("", "gateway platforms request tax")
	f.byOfficers(fill(f.t, blocks[0], "tax.request", "tax/tax.request"))
	f.do("lin", "(cd tax; gateway platforms certificate tax.request)")
	parent := person{"110101195001010017", "林德福", bj.code}
	f.importPeople(bj, parent.name+","+parent.number+",390,1,,\n")
	mandates := "/v1/grants/" + f.grant(bj, "parent", parent) + "/mandates"

	f.applyPremium("400.00", -1)
	f.awaitOutput(operator, "gateway status", "warn +premium .*another year")
	must(f.t, f.call(bj, http.MethodPost, mandates, `{"request_id":"mandate","purpose":"resident_premium"}`, new(any)))
	f.applyPremium("430.00", 0)
	var paid client.PremiumResult
	await(f.t, "the premium", func() error {
		var list client.MandateList
		if err := f.call(bj, http.MethodGet, mandates, "", &list); err != nil {
			return err
		}
		for _, paid = range list.Mandates[0].Results {
			if paid.Status == client.PremiumPaid {
				return nil
			}
		}
		return fmt.Errorf("%+v", list)
	})
	must(f.t, f.call(bj, http.MethodDelete, mandates+"?request_id=end-mandate", "", new(any)))

	day, _, _ := strings.Cut(paid.Time, "T")
	f.retry("", fill(f.t, blocks[1], "URL", bj.nodes[0].api, "DAY", day, "PAYMENT", paid.PaymentID)+"\ncat bill.csv",
		`"refund_id"`, `total,,430\.00`)
	f.do(operator, blocks[2]+"\ncat persons.json", parent.name, parent.number)
}

// applyPremium sets a season from June to May, so that it is open on any date. The amount's year is relative to it.
func (f *federation) applyPremium(amount string, yearsAhead int) {
	day := f.findLastingDay()
	now := f.now().In(topology.Beijing())
	year := now.Year() + yearsAhead
	if now.Month() >= time.June {
		year++
	}
	f.run("", fmt.Sprintf(`gateway rules show 110000 | `+renameSamples+` | sed \
		-e 's/^effective_from:.*/effective_from: %s/' \
		-e 's/{amount:.*/{amount: "%s", insured_year: %d, season_from: "06-01", season_to: "05-31"}/' > premium.yaml`,
		day, amount, year))
	f.importAs(f.beijing, f.beijing.nodes[0], "gateway rules apply premium.yaml")
}

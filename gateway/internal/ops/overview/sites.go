package overview

// This file says whether a region keeps its majority when it loses a site.

import (
	"fmt"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/support/lists"
)

// SiteRisk is how the voters of a region are spread over sites. It is empty if no voter names a site.
type SiteRisk struct {
	Layout   string   // the voters in each site, as "a: 2, b: 1"
	Critical []string // sites whose loss leaves no majority
	Unplaced []string // voters without a site
}

// AssessSites counts the voters among members by site.
func AssessSites(members []admin.Member) SiteRisk {
	var risk SiteRisk
	voters, bySite := 0, map[string]int{}
	for _, m := range members {
		switch {
		case !m.Voter:
			continue
		case m.Site == "":
			risk.Unplaced = append(risk.Unplaced, m.ID)
		default:
			bySite[m.Site]++
		}
		voters++
	}
	if len(bySite) == 0 {
		return SiteRisk{}
	}
	var counts []string
	for _, site := range lists.Keys(bySite) {
		counts = append(counts, fmt.Sprintf("%s: %d", site, bySite[site]))
		if voters-bySite[site] <= voters/2 {
			risk.Critical = append(risk.Critical, site)
		}
	}
	risk.Layout = strings.Join(counts, ", ")
	return risk
}

func (j *judge) reportSites() {
	members := make([]admin.Member, len(j.Members))
	for i, m := range j.Members {
		members[i] = m.Member
	}
	risk := AssessSites(members)
	for _, site := range risk.Critical {
		j.report("site_critical", site, risk.Layout, time.Time{})
	}
	if len(risk.Unplaced) > 0 {
		j.report("site_unknown", strings.Join(risk.Unplaced, ", "), "", time.Time{})
	}
}

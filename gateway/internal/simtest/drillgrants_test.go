package simtest_test

// This file changes grants and reads notices shortly before a region is lost, and checks them after its recovery.

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
)

// grantChanges lists the cross-region grants that were changed while the load ran.
type grantChanges struct {
	revoked []grantFacts
	made    []grantFacts
}

// changeGrants revokes a grant of one of a region's payers and one for one of its beneficiaries, and makes one of each.
func (c *grantChanges) changeGrants(d *drill, r *region) error {
	var err error
	for _, isPayer := range []bool{true, false} {
		matches := func(payer, beneficiary *syntheticPerson) bool {
			return (payer.Region == r.code) == isPayer && (beneficiary.Region == r.code) != isPayer
		}
		if i := slices.IndexFunc(d.grants, func(g grantFacts) bool {
			return matches(g.payer, g.beneficiary) && !slices.Contains(c.revoked, g) && !slices.Contains(c.made, g)
		}); i >= 0 {
			g := d.grants[i]
			c.revoked = append(c.revoked, g)
			err = errors.Join(err, d.askPlatform(d.findRegion(g.payer.Region), http.MethodDelete,
				"/v1/grants/"+g.id+"?request_id=revoke-"+g.id, nil, &client.Grant{}))
		}
		for _, g := range d.listNewPairs() {
			if matches(g.payer, g.beneficiary) {
				// The peer may be unreachable for the moment, and then there is no grant to check.
				if d.makeGrant(fmt.Sprintf("g-late-%d", len(d.grants)), g.payer, g.beneficiary) == nil {
					c.made = append(c.made, d.grants[len(d.grants)-1])
				}
				break
			}
		}
	}
	return err
}

// listNewPairs lists the payers and beneficiaries that have no grant yet.
func (d *drill) listNewPairs() []grantFacts {
	var pairs []grantFacts
	for _, payer := range d.people {
		for _, beneficiary := range d.people {
			if payer.balance > 0 && beneficiary.balance == 0 && !slices.ContainsFunc(d.grants, func(g grantFacts) bool {
				return g.payer == payer && g.beneficiary == beneficiary
			}) {
				pairs = append(pairs, grantFacts{payer: payer, beneficiary: beneficiary})
			}
		}
	}
	return pairs
}

// isGrantActive reports whether the home of one of a grant's two persons shows it as active.
func (d *drill) isGrantActive(g grantFacts, search client.GrantSearch) (bool, error) {
	home := search.Payer
	if home == nil {
		home = search.Beneficiary
	}
	var list client.GrantList
	err := d.askPlatform(d.findRegion(home.Region), http.MethodPost, "/v1/grants/search", search, &list)
	return slices.ContainsFunc(list.Grants, func(x client.Grant) bool {
		return x.GrantID == g.id && x.Status == client.GrantActive
	}), err
}

// dropUnheard forgets the revocations that no region outside the loss has heard of. Platforms have to repeat those.
func (c *grantChanges) dropUnheard(d *drill) error {
	var err error
	c.revoked = slices.DeleteFunc(c.revoked, func(g grantFacts) bool {
		if !d.isLost(g.payer.Region) || d.isLost(g.beneficiary.Region) {
			return d.isLost(g.payer.Region)
		}
		isActive, failed := d.isGrantActive(g, client.GrantSearch{Beneficiary: &g.beneficiary.Person})
		err = errors.Join(err, failed)
		return isActive
	})
	return err
}

// checkGrants checks that revoked grants stay revoked, and that both homes agree about the new ones.
func (c *grantChanges) checkGrants(d *drill) error {
	if len(c.made)+len(c.revoked) == 0 {
		return d.plan.reportGap("no grant was changed, so the drill would show nothing about grants")
	}
	var err error
	for _, g := range slices.Concat(c.revoked, c.made) {
		atPayer, failed := d.isGrantActive(g, client.GrantSearch{Payer: &g.payer.Person})
		atBeneficiary, unread := d.isGrantActive(g, client.GrantSearch{Beneficiary: &g.beneficiary.Person})
		isRevoked := slices.Contains(c.revoked, g)
		if err = errors.Join(err, failed, unread); atPayer != atBeneficiary || atPayer && isRevoked {
			err = errors.Join(err, fmt.Errorf("grant %s (revoked: %t) is active at the payer's home: %t, and at the "+
				"beneficiary's home %s: %t", g.id, isRevoked, atPayer, g.beneficiary.Region, atBeneficiary))
		}
	}
	return err
}

// readNotices returns all notices of a region's platform, by number.
func (d *drill) readNotices(r *region) (map[uint64]client.Notice, error) {
	all := map[uint64]client.Notice{}
	for list := (client.NoticeList{More: true}); list.More; {
		path := fmt.Sprintf("/v1/notices?after=%d", list.NextAfter)
		if list = (client.NoticeList{}); d.askPlatform(r, http.MethodGet, path, nil, &list) != nil {
			return nil, fmt.Errorf("%s cannot be read at %s", path, r.code)
		}
		for _, n := range list.Notices {
			all[n.Number] = n
		}
	}
	return all, nil
}

// checkNotices checks that no number was used twice, and that a platform which polls is told about the recovery.
func (d *drill) checkNotices(c *lostCluster) error {
	notices, err := d.readNotices(c.region)
	var report admin.Recovery
	if err = errors.Join(err, c.region.askAnyAdmin(http.MethodGet, "/recovery", "", &report)); err != nil {
		return err
	}
	if from := report.State.LostFrom; from.After(c.backupEnd.Add(time.Second)) {
		return fmt.Errorf("the backup ends at %v, but the lost interval begins at %v", c.backupEnd, from)
	}
	lastRead, isTold := slices.Max(append(slices.Collect(maps.Keys(c.notices)), 0)), false
	for number, n := range notices {
		if number <= lastRead && n != c.notices[number] {
			return fmt.Errorf("notice %d of %s was %+v and is now %+v", number, c.region.code, c.notices[number], n)
		}
		isTold = isTold || n.Kind == "recovery" && number > lastRead
	}
	if !isTold {
		return fmt.Errorf("the platform of %s was not told about the lost interval", c.region.code)
	}
	return nil
}

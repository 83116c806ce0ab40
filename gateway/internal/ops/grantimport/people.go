package grantimport

// This file checks the people and the days of a row, and completes its command.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
)

// checkPeople asks the core system and the beneficiaries' homes about the rows that are in progress.
func (im *importer) checkPeople(ctx context.Context) error {
	g, ctx := errgroup.WithContext(leader.ShareReads(ctx))
	g.SetLimit(checksMax)
	deadline := time.Now().Add(checkTime)
	for i := range im.items {
		it := &im.items[i]
		if it.result.State != "" {
			continue
		}
		g.Go(func() error {
			if time.Now().After(deadline) {
				it.result = resultOf(code.Refusal{Code: code.Timeout}, "")
				return nil
			}
			return im.prepareItem(ctx, &im.order.Rows[i], it)
		})
	}
	return g.Wait()
}

// keepRefusal makes a row's first refusal its result, and returns any other error.
func (im *importer) keepRefusal(it *item, err error) error {
	r, ok := code.AsRefusal(err)
	region := it.beneficiary.Region
	if e, is := errors.AsType[*api.Error](err); is && e.Code != code.NoLeader {
		r, ok = &code.Refusal{Code: e.Code, Field: e.Field, Detail: e.Detail, DetailZH: e.DetailZH}, true
		if region = cmp.Or(e.Region, e.Origin); e.Code == code.RegionUnreachable || e.Code == code.CoreUnavailable {
			im.noteSilent(region)
		}
	}
	if !ok {
		return err
	}
	if it.result.State == "" {
		it.result = resultOf(*r, region)
	}
	return nil
}

func (im *importer) noteSilent(region string) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if !slices.Contains(im.silent, region) {
		im.silent = append(im.silent, region)
	}
}

func (im *importer) isUnavailable(region string) bool {
	im.mu.Lock()
	defer im.mu.Unlock()
	return slices.Contains(im.silent, region) || slices.Contains(im.order.Unavailable, region)
}

// prepareItem completes the command of a row with what the people's homes say. If the row is refused a grant, the
// command still counts what it has paid.
func (im *importer) prepareItem(ctx context.Context, in *admin.GrantRow, it *item) error {
	var err error
	if it.correction == nil {
		err = im.checkPeriods(&it.binding)
	}
	if err == nil {
		it.payer, err = im.placePerson("payer", it.payer, in.Payer.Region)
	}
	if err == nil && im.isUnavailable(string(im.Self)) {
		err = code.Refuse(code.CoreUnavailable, "")
	}
	if err != nil {
		return im.keepRefusal(it, err)
	}
	isAhead := func(p ledger.PaidYear) bool { return p.Year > im.today.Year()+1 }
	switch {
	case slices.ContainsFunc(it.Origin.Paid, isAhead):
		it.Origin.Paid = nil
		it.result = newResult(admin.GrantRejected, code.InvalidRequest,
			"The last year paid is later than next year. Correct it.", "已缴年度晚于明年，请更正。")
	case it.correction != nil:
		return im.keepRefusal(it, im.prepareCorrection(ctx, in, it))
	case it.IsOver(im.today):
		it.Status = grant.StatusEnded
	default:
		if err = im.keepRefusal(it, im.prepareGrant(ctx, in, it)); err != nil || it.result.State == "" {
			return err
		}
	}
	if it.result.State != "" && (im.order.ImportID == "" || it.correction != nil || im.isUnavailable(string(im.Self)) ||
		it.isCounted && !it.HasRecentPremium(im.today)) {
		return nil
	}
	return im.preparePaid(ctx, in, it)
}

// preparePaid adds the people for whom a row without a grant has paid something.
func (im *importer) preparePaid(ctx context.Context, in *admin.GrantRow, it *item) error {
	var err error
	counts := it.QuotaUsed > 0 || it.wasCounted
	if counts {
		if err = im.PrepareFormerPayer(ctx, &it.Grant, it.payer); err != nil {
			return im.keepRefusal(it, err)
		}
	}
	hasPremium := it.HasRecentPremium(im.today)
	if hasPremium || it.QuotaUsed > 0 && !it.IsOver(im.today) {
		err = im.keepRefusal(it, im.prepareFormerBeneficiary(ctx, in, it, hasPremium))
	} else if who, unknown := im.placePerson("beneficiary", it.beneficiary, in.Beneficiary.Region); unknown == nil {
		err = im.PrepareFormerBeneficiary(ctx, &it.Grant, who, false) // a rejected row may have left a paid year
	}
	it.IsPartial = it.result.State != "" && (it.Grant.Standing.Known || counts && !it.isCounted)
	return err
}

func (im *importer) prepareGrant(ctx context.Context, in *admin.GrantRow, it *item) error {
	var err error
	if it.beneficiary, err = im.placePerson("beneficiary", it.beneficiary, in.Beneficiary.Region); err != nil {
		return err
	}
	if im.isUnavailable(it.beneficiary.Region) {
		return code.Refuse(code.RegionUnreachable, "")
	}
	return im.PrepareImport(ctx, &it.ImportRow, im.order.Platform, it.payer, it.beneficiary)
}

func (im *importer) prepareFormerBeneficiary(ctx context.Context, in *admin.GrantRow, it *item, ask bool) error {
	var err error
	if it.beneficiary, err = im.placePerson("beneficiary", it.beneficiary, in.Beneficiary.Region); err != nil {
		return err
	}
	isSilent := im.isUnavailable(it.beneficiary.Region)
	if err = im.PrepareFormerBeneficiary(ctx, &it.Grant, it.beneficiary, ask && !isSilent); err == nil && isSilent {
		return code.Refuse(code.RegionUnreachable, "")
	}
	return err
}

// checkPeriods checks the day and the quota of a row.
func (im *importer) checkPeriods(b *binding) error {
	startsLater := im.rules.BenefitYear(firstDayOf(im.today)) != im.today.Year()
	switch {
	case b.AsOf > im.today || b.AsOf.AddDays(asOfAgeMax) < im.today:
		return code.RefuseWith(code.InvalidRequest, "",
			"The day of the used amounts is in the future, or more than 366 days ago. Correct --as-of or the column as_of.",
			"统计截止日期晚于今天，或早于366天前。请更正 --as-of 或“统计截止日期”列。")
	case startsLater && !b.hasQuota:
		return code.RefuseWith(code.InvalidRequest, "",
			"This region's benefit year does not start on January 1, so used_year does not show how much of the quota is "+
				"used. Give quota_used in each row, even if it is 0.",
			"本统筹区的医保年度不从1月1日开始，无法由本年已用金额得出已占用的年度额度。请在每行填写“已占用年度额度”，为0时也须填写。")
	}
	return nil
}

func firstDayOf(day date.Date) date.Date {
	first, _ := date.New(day.Year(), time.January, 1) // the year is valid
	return first
}

// placePerson gives a person their home region, and this region's code for a birth certificate.
func (im *importer) placePerson(role string, who person.Person, region string) (person.Person, error) {
	home, err := im.ResolveRegion(im.findRegion(region), "/"+role)
	if err != nil {
		return who, err
	}
	if role == "payer" && home != string(im.Self) {
		return who, code.Refuse(code.NotHomeRegion, "/payer")
	}
	placed, err := person.ParseAt(im.BirthCertificateType(), who.IDType, who.Number.Clear(), who.Name.Clear(), home)
	if err != nil {
		return who, code.RefuseWith(code.InvalidRequest, "/"+role,
			"This region's rules do not accept birth certificates under this document type.", "本统筹区的规则不接受以该证件类型填写的出生医学证明。")
	}
	return placed, nil
}

// findRegion returns the code of the only member whose name is the text, with or without 省 or 市. It returns any other
// text unchanged, and this region for none.
func (im *importer) findRegion(text string) string {
	dir := im.Ledger.InForce().Directory
	if text == "" || dir == nil || federation.Region(text).Valid() {
		return cmp.Or(text, string(im.Self))
	}
	var found []string
	for _, m := range dir.Members() {
		if strings.EqualFold(strings.TrimRight(m.Name, "省市"), strings.TrimRight(text, "省市")) {
			found = append(found, string(m.Code))
		}
	}
	if len(found) != 1 {
		return text
	}
	return found[0]
}

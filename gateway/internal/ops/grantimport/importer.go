package grantimport

// This file imports one part on the leader.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/service"
)

const (
	checksMax = 16 // rows whose people are checked at a time, which leaves the core systems room for payments
	// checkTime and settleTime add up to less than the time for which a follower waits for the leader.
	checkTime  = 8 * time.Second
	settleTime = 5 * time.Second
	asOfAgeMax = 366 // days
	keyLetters = 26
)

// Order is one part that an operator has sent. The node that received it has compared it with the approved import.
type Order struct {
	ImportID    string           `json:"import_id"` // empty for a dry run
	Part        int              `json:"part"`
	Platform    string           `json:"platform"`
	By          string           `json:"by"`
	Rows        []admin.GrantRow `json:"rows"`
	Unavailable []string         `json:"unavailable"`
}

// importer imports one Order. Each row has its own item, so rows can be checked concurrently.
type importer struct {
	*service.Service

	order *Order
	rules *policy.Rules
	today date.Date
	items []item

	mu     sync.Mutex
	silent []string // regions that have failed to respond
}

// item is a row with its result, whose state is empty while the row is in progress.
type item struct {
	binding

	result admin.GrantResult
}

// Import imports one part on the leader. After an error, the part must be sent again.
func Import(ctx context.Context, s *service.Service, o *Order) (admin.GrantResults, error) {
	im := &importer{Service: s, order: o, today: date.Of(s.Now()), items: make([]item, len(o.Rows))}
	var err error
	if im.rules, err = s.Ledger.InForce().Rules.At(im.today); err != nil {
		return admin.GrantResults{}, err
	}
	for i := range o.Rows {
		im.parseItem(&o.Rows[i], &im.items[i])
	}
	for _, step := range []func(context.Context) error{im.describeEarlier, im.checkPeople, im.propose, im.settle} {
		if err = step(ctx); err != nil {
			return admin.GrantResults{}, err
		}
	}
	out := admin.GrantResults{Unavailable: im.silent}
	for i := range im.items {
		out.Results = append(out.Results, im.items[i].result)
	}
	return out, nil
}

// parseItem checks a row against this region's directory, rules and clock, and gives it its key.
func (im *importer) parseItem(in *admin.GrantRow, it *item) {
	b, problems := parseRow(in)
	if len(problems) > 0 {
		it.result = rejectForm(problems[0])
		return
	}
	hash := func(parts []string) string { return ledger.TagPart(im.Vault.Hash, keyLetters, parts...) }
	b.Grant.Request = ledger.Request{Platform: ledger.ImportPlatform, ID: "import-" + hash(b.keyParts())}
	b.Values, b.AsOf = hash(b.valueParts()), cmp.Or(b.AsOf, im.today)
	it.binding = b
}

// describeEarlier gives a result to the rows that were imported before, so that nobody is asked about them.
func (im *importer) describeEarlier(ctx context.Context) error {
	return im.readState(ctx, func(v ledger.View) error {
		for i := range im.items {
			if it := &im.items[i]; it.result.State == "" {
				if err := describeImported(v, it, im.order.Rows[i].GrantID, im.today); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

func (im *importer) readState(ctx context.Context, read func(ledger.View) error) error {
	_, err := leader.ReadState(ctx, im.Log, im.Ledger, func(v ledger.View) (bool, error) { return true, read(v) })
	return err
}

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
			return im.keepRefusal(it, im.prepareItem(ctx, &im.order.Rows[i], it))
		})
	}
	return g.Wait()
}

// keepRefusal makes a refusal the row's result, and returns any other error.
func (im *importer) keepRefusal(it *item, err error) error {
	r, ok := code.AsRefusal(err)
	region := it.beneficiary.Region
	if e, is := errors.AsType[*api.Error](err); is {
		r, ok = &code.Refusal{Code: e.Code, Field: e.Field, Detail: e.Detail, DetailZH: e.DetailZH}, true
		if region = cmp.Or(e.Region, e.Origin); e.Code == code.RegionUnreachable || e.Code == code.CoreUnavailable {
			im.noteSilent(region)
		}
	}
	if !ok {
		return err
	}
	it.result = resultOf(*r, region)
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

// prepareItem completes the command of a row with what the people's homes say.
func (im *importer) prepareItem(ctx context.Context, in *admin.GrantRow, it *item) error {
	err := im.checkPeriods(&it.binding)
	if err == nil {
		it.payer, err = im.placePerson("payer", it.payer, in.Payer.Region)
	}
	switch {
	case err != nil:
		return err
	case im.isUnavailable(string(im.Self)):
		return code.Refuse(code.CoreUnavailable, "")
	case it.IsOver(im.today) && it.QuotaUsed == 0:
		it.Status = grant.StatusEnded
		return nil
	case it.IsOver(im.today):
		it.Status = grant.StatusEnded
		return im.PrepareFormerPayer(ctx, &it.Grant, it.payer)
	}
	if it.beneficiary, err = im.placePerson("beneficiary", it.beneficiary, in.Beneficiary.Region); err != nil {
		return err
	}
	if im.isUnavailable(it.beneficiary.Region) {
		return code.Refuse(code.RegionUnreachable, "")
	}
	return im.PrepareImport(ctx, &it.ImportRow, im.order.Platform, it.payer, it.beneficiary)
}

// checkPeriods checks the days and years of a row.
func (im *importer) checkPeriods(b *binding) error {
	isAhead := func(p ledger.PaidYear) bool { return p.Year > im.today.Year()+1 }
	startsLater := im.rules.BenefitYear(firstDayOf(im.today)) != im.today.Year()
	switch {
	case b.AsOf > im.today || b.AsOf.AddDays(asOfAgeMax) < im.today:
		return code.RefuseWith(code.InvalidRequest, "",
			"The day of the used amounts is in the future, or more than 366 days ago. Correct --as-of or the column as_of.",
			"统计截止日期晚于今天，或早于366天前。请更正 --as-of 或“统计截止日期”列。")
	case slices.ContainsFunc(b.Origin.Paid, isAhead):
		return code.RefuseWith(code.InvalidRequest, "", "The last year paid is later than next year. Correct it.",
			"已缴年度晚于明年，请更正。")
	case startsLater && !b.hasQuota && b.UsedYear > 0:
		return code.RefuseWith(code.InvalidRequest, "",
			"This region's benefit year does not start on January 1, so used_year does not show how much of the quota is "+
				"used. Add the column quota_used.",
			"本统筹区的医保年度不从1月1日开始，无法由本年已用金额得出已占用的年度额度。请增加“已占用年度额度”列。")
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
	who, err = person.ParseAt(im.BirthCertificateType(), who.IDType, who.Number.Clear(), who.Name.Clear(), home)
	if err != nil {
		return who, code.RefuseWith(code.InvalidRequest, "/"+role,
			"This region's rules do not accept birth certificates under this document type.", "本统筹区的规则不接受以该证件类型填写的出生医学证明。")
	}
	return who, nil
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

// propose writes the rows that are still in progress as one log entry.
func (im *importer) propose(ctx context.Context) error {
	c := &ledger.ImportGrants{ImportID: im.order.ImportID, Part: im.order.Part, By: im.order.By}
	var sent []*item
	for i := range im.items {
		if it := &im.items[i]; it.result.State == "" {
			c.Rows, sent = append(c.Rows, it.ImportRow), append(sent, it)
		}
	}
	if len(sent) == 0 {
		return nil
	}
	out, err := im.Vault.Propose(ctx, im.Log, c)
	if err != nil {
		return err
	}
	return im.readState(ctx, func(v ledger.View) error {
		for i, it := range sent {
			part := state.Part{Refused: string(out.Code)}
			if i < len(out.Parts) {
				part = out.Parts[i]
			}
			if err = im.describePart(v, it, part); err != nil {
				return err
			}
		}
		return nil
	})
}

func (im *importer) describePart(v ledger.View, it *item, p state.Part) error {
	switch {
	case p.Refused != "":
		why := cmp.Or(p.Why, new(state.Explanation))
		it.result = resultOf(
			code.Refusal{Code: code.Code(p.Refused), Field: why.Field, Detail: why.Detail, DetailZH: why.DetailZH},
			it.beneficiary.Region)
		return nil
	case im.order.ImportID == "" && !p.Replay:
		it.result = describeValid(it.Status.Final())
		return nil
	}
	err := describeImported(v, it, "", im.today)
	if !p.Replay && it.result.State == admin.GrantUnchanged {
		it.result.State = admin.GrantImported
	}
	return err
}

// settle waits until the core system holds the new wallets and the beneficiaries' homes have the new grants. Payments
// therefore never queue behind more than one part. A row whose wallet is not held yet waits.
func (im *importer) settle(ctx context.Context) error {
	wait, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	var homes []string
	for i := range im.items {
		it := &im.items[i]
		if it.result.State == admin.GrantImported && !slices.Contains(homes, it.beneficiary.Region) {
			homes = append(homes, it.beneficiary.Region)
		}
		if it.Grant.Terms.Limit == 0 || it.result.State != admin.GrantImported && it.result.State != admin.GrantUnchanged {
			continue
		}
		held, err := im.AwaitImportedWallet(wait, it.result.GrantID)
		if err != nil {
			return err
		}
		if !held {
			it.result = describeUnheld(it.result.GrantID)
		}
	}
	for _, home := range homes {
		if home != string(im.Self) {
			_ = im.Exchange.WaitForAcks(wait, federation.Region(home)) // the notices are sent until they arrive
		}
	}
	return nil
}

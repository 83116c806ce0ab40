package service

// This file shows operators one insured person. It uses the reads that the person's own app uses.

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/search"
)

// citizenGrantsMax is how many grants are shown for each of a person's two roles.
const citizenGrantsMax = 200

// unknownWords say what a region cannot report about a person, and who can.
var unknownWords = map[string]admin.Words{
	"stranger": {
		ZH: "本统筹区没有此人的身份记录，只能按脱敏号码查找支付。授权和额度请向其参保地查询；如在本地参保，则此人尚未办理过授权。",
		EN: "This region does not store this person, so it can find payments only by the masked number. Ask the home " +
			"region about grants and limits. If the person is insured here, they have no grant.",
	},
	"visitor": {
		ZH: "此人在其他统筹区参保。这里只有本地共济人给予此人的授权，以及本统筹区参与的支付，其余请向其参保地查询。",
		EN: "This person is insured in another region. Only the grants from this region's payers, and the payments in " +
			"which this region took part, are shown. Ask the home region about the rest.",
	},
	"limits": {
		ZH: "他人给予的授权还剩多少限额、共济人账户是否有余额，只能在该共济人的参保地、从其本人的页面查看。",
		EN: "For grants that this person received, only the payer's page, in the payer's home region, shows what is left " +
			"of the limits and whether the account can pay.",
	},
	"wallets": {
		ZH: "暂时无法向共济人参保地查询钱包余量，授权状态可能不是最新的。请稍后重试。",
		EN: "The payers' regions could not be queried about wallets, and the status of grants may be out of date. Retry " +
			"later.",
	},
	"quota": {
		ZH: "未能从核心系统读取此人的账户，因此不显示额度及其余量。请检查核心系统和此人的参保信息。",
		EN: "The person's account could not be read from the core system, so the quota and the remaining amounts are not " +
			"shown. Check the core system and the person's insurance record.",
	},
	"more": {ZH: "授权过多，只列出最早的 200 项。", EN: "There are too many grants. Only the oldest 200 are listed."},
	"namesake": {
		ZH: "有多种证件使用此号码，这里只显示其中一人的授权。请从一笔支付打开所需的人。",
		EN: "Several kinds of documents have this number, and the grants of only one person are shown. Open the right " +
			"person from a payment.",
	},
	"sealed": {
		ZH: "此人的身份记录已无法解密，因此不显示授权。", EN: "The person's identity can no longer be decrypted, so no grants are shown.",
	},
	"replaced": {
		ZH: "此人已变更证件号码。请用新号码查看授权。", EN: "This person has a new identity number. Use it to see the grants.",
	},
}

// citizenReader collects one person's page.
type citizenReader struct {
	s   *Service
	who person.Person // zero if this region cannot read the person's grants
	out admin.Citizen
}

// Citizen returns what this region knows about the person with a document number. If this region stores the person,
// no may give their person number instead. Only the leader can query other regions.
func (s *Service) Citizen(ctx context.Context, number, no string) (admin.Citizen, error) {
	r := &citizenReader{s: s, out: admin.Citizen{
		AsPayer: []admin.CitizenGrant{}, AsBeneficiary: []admin.CitizenGrant{}, AsOf: s.Now(),
	}}
	err := s.readState(ctx, func(v ledger.View) error { return r.identify(v, number, no) })
	if err == nil && !r.who.Number.IsZero() {
		number, err = r.who.Number.Clear(), r.addReceived(ctx)
		if err == nil && r.out.Home {
			err = r.addGiven(ctx)
		}
	}
	q := s.newInquiry(&wirepb.Search{Word: number}, "")
	if q.forCitizen, r.out.Payments = true, q.out; err == nil && number != "" {
		r.out.Payments, err = q.run(ctx)
	}
	return r.out, err
}

func (r *citizenReader) note(what string) {
	if !slices.Contains(r.out.Unknown, unknownWords[what]) {
		r.out.Unknown = append(r.out.Unknown, unknownWords[what])
	}
}

func (r *citizenReader) identify(v ledger.View, number, no string) error {
	found, err := search.FindSubject(v, r.s.Vault, number)
	if len(found.Numbers) > 1 {
		r.note("namesake")
	}
	no = cmp.Or(no, cmp.Or(found.Numbers...))
	stored, failed := v.Person(no)
	if stored == nil {
		r.out.Person.IDNumber = found.Mask
		r.note("stranger")
		return errors.Join(err, failed)
	}
	// The record of a person who moved here names their earlier region.
	received, err := v.Index(no)
	given, failed := v.GrantsOfPayer(no, 1)
	if r.out.Home = stored.Region == string(r.s.Self) || stored.InBook || len(received)+len(given) > 0; r.out.Home {
		stored.Region = string(r.s.Self)
	} else {
		r.note("visitor")
	}
	r.out.Person = client.MaskedPerson{IDNumber: stored.MaskedNumber, Name: stored.MaskedName, Region: stored.Region}
	left, unread := v.Departure(no)
	if err = errors.Join(err, failed, unread); err != nil {
		return err
	}
	if r.out.Home && left.IsReplaced() {
		r.note("replaced")
		return nil
	}
	if r.who, err = r.s.Vault.Open(stored.Sealed); errors.Is(err, vault.ErrSealed) {
		r.note("sealed")
		return nil
	}
	r.who.Region = stored.Region
	return err
}

func (r *citizenReader) listGrants(ctx context.Context, role string) ([]admin.CitizenGrant, error) {
	grants, next, err := r.s.SearchGrants(ctx, r.who, role, citizenGrantsMax, "")
	if next != "" {
		r.note("more")
	}
	out := []admin.CitizenGrant{}
	for i := range slices.Backward(grants) {
		g := &grants[i]
		shown := admin.CitizenGrant{
			GrantID: g.GrantID, Status: g.Status, Relative: g.Payer, Relation: g.Relation, ValidFrom: g.ValidFrom,
			ValidUntil: g.ValidUntil, PerPaymentLimit: g.PerPaymentLimit, MonthlyLimit: g.MonthlyLimit,
			AnnualLimit: g.AnnualLimit, Wallet: g.Limit, WalletLeft: g.LimitLeft,
		}
		if role == client.RolePayer {
			shown.Relative = g.Beneficiary
		}
		if g.EndMessage != "" {
			shown.Why = &admin.Words{ZH: g.EndMessageZH, EN: g.EndMessage}
		}
		out = append(out, shown)
	}
	return out, err
}

// findCurrent returns a listed grant that has not ended, or else a copy that nobody sees.
func findCurrent(grants []admin.CitizenGrant, id string) *admin.CitizenGrant {
	for i := range grants {
		if grants[i].GrantID == id && !grant.Status(grants[i].Status).Final() {
			return &grants[i]
		}
	}
	return &admin.CitizenGrant{}
}

func (r *citizenReader) addReceived(ctx context.Context) error {
	var err error
	if r.out.AsBeneficiary, err = r.listGrants(ctx, client.RoleBeneficiary); len(r.out.AsBeneficiary) == 0 {
		return err
	}
	if r.note("limits"); !r.out.Home {
		return err
	}
	summary, failed := r.s.Summary(ctx, r.who)
	if failed != nil {
		r.note("wallets")
	}
	for _, now := range summary.Grants {
		g := findCurrent(r.out.AsBeneficiary, now.GrantID)
		g.Status, g.WalletLeft, g.Available = now.Status, cmp.Or(now.LimitLeft, g.WalletLeft), now.Available
		g.Why = convertReason(now.Reason)
	}
	return err
}

func (r *citizenReader) addGiven(ctx context.Context) error {
	var err error
	if r.out.AsPayer, err = r.listGrants(ctx, client.RolePayer); err != nil {
		return err
	}
	q, failed := r.s.Quota(ctx, r.who, citizenGrantsMax, "")
	if failed != nil {
		if e, ok := errors.AsType[*api.Error](failed); ok && e.Code != code.PayerScheme ||
			!ok && code.Of(failed) != code.PayerScheme { // the resident scheme has no account
			r.note("quota")
		}
		return nil // the rest of the page is still useful
	}
	r.out.Quota = &admin.CitizenQuota{
		Year: q.Year, Quota: q.Quota, Used: q.Used, Left: q.Left, Held: q.Held, Available: q.Available,
		Why: explainNothing(q.Available, q.DecidedBy),
	}
	for _, now := range q.Grants {
		g := findCurrent(r.out.AsPayer, now.GrantID)
		g.Used, g.AnnualLeft, g.Available = now.Used, now.Left, now.Available
		if g.Why = explainNothing(now.Available, now.LimitedBy); g.Why != nil && g.WalletLeft == noMoney {
			g.Why = &admin.Words{ZH: walletEmpty.textZH, EN: walletEmpty.text}
		}
	}
	return nil
}

const noMoney = "0.00"

// explainNothing explains the limit that leaves nothing available.
func explainNothing(available, limit string) *admin.Words {
	if available != noMoney {
		return nil
	}
	return search.ExplainCode(limit)
}

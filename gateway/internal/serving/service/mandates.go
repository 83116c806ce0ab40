package service

// This file makes, lists and ends mandates, by which a grant pays a relative's yearly premium.

import (
	"context"
	"errors"
	"slices"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// CreateMandate has a premium collected under a grant that this region keeps, and waits a short while until the
// beneficiary's home, which collects, knows of it.
func (s *Service) CreateMandate(
	ctx context.Context, key ledger.Request, grantID string, purpose policy.Purpose, most money.Amount,
) (client.Mandate, bool, error) {
	if err := s.checkGrantHome(grantID); err != nil {
		return client.Mandate{}, false, err
	}
	lacks, err := s.lacksPremiums(ctx, grantID)
	unchecked := errors.Is(err, errHomeSilent)
	if err != nil && !unchecked {
		return client.Mandate{}, false, err
	}
	if lacks {
		return client.Mandate{}, false, code.RefuseWith(code.PurposeNotOpen, "/purpose",
			"The beneficiary's region has turned off mandates, or its core system cannot register premiums. Pay the "+
				"premium through that region's tax office.",
			"使用人参保地已停用代缴委托，或其核心系统不能登记保费。请通过当地税务部门缴费。")
	}
	o, err := s.propose(ctx, &ledger.MakeMandate{
		Request: key, MandateID: s.Vault.ID("m-" + string(s.Self)), GrantID: grantID, Purpose: purpose, MaxAmount: most,
		Unchecked: unchecked,
	})
	if err != nil {
		return client.Mandate{}, false, err
	}
	if !o.Replay {
		s.awaitMandateNotice(ctx, grantID)
	}
	m, err := s.Mandate(ctx, o.ID)
	return m, o.Replay, err
}

var errHomeSilent = errors.New("service: the beneficiary's home did not respond")

// lacksPremiums reports whether the beneficiary's home says that it cannot register premiums.
func (s *Service) lacksPremiums(ctx context.Context, grantID string) (bool, error) {
	var home string
	beneficiary, err := read(ctx, s, func(v ledger.View) (*ledger.PersonRecord, error) {
		g, failed := v.Grant(grantID)
		if g == nil || g.EffectiveStatus(s.today()) != grant.StatusActive {
			return nil, failed // the ledger rejects the mandate
		}
		home = g.BeneficiaryRegion
		return v.Person(string(g.Beneficiary))
	})
	if err != nil || beneficiary == nil {
		return false, err
	}
	who, err := s.Vault.Open(beneficiary.Sealed)
	if err != nil {
		return false, err
	}
	who.Region = home // the record of a person who has moved names their earlier region
	question := &wirepb.Body{Kind: &wirepb.Body_CheckPerson{CheckPerson: &wirepb.CheckPerson{ForMandate: true}}}
	got, err := s.Exchange.Ask(ctx, federation.Region(home), question, who)
	if err != nil {
		return false, errHomeSilent
	}
	return got.Body.GetCheckPersonAnswer().GetNoPremiums(), nil
}

// awaitMandateNotice waits a short while until the beneficiary's home has confirmed a change of mandates.
func (s *Service) awaitMandateNotice(ctx context.Context, grantID string) {
	home := string(s.Self)
	err := s.readState(ctx, func(v ledger.View) error {
		g, failed := v.Grant(grantID)
		if g != nil {
			home = g.BeneficiaryRegion
		}
		return failed
	})
	if err == nil {
		s.awaitNotice(ctx, home)
	}
}

// Mandate reads a mandate by its own id.
func (s *Service) Mandate(ctx context.Context, id string) (client.Mandate, error) {
	list, err := read(ctx, s, func(v ledger.View) (client.MandateList, error) {
		return s.readMandates(v, v.GrantOfMandate(id))
	})
	at := slices.IndexFunc(list.Mandates, func(m client.Mandate) bool { return m.MandateID == id })
	if err == nil && at < 0 {
		err = s.newRefusal(code.NotFound)
	}
	if err != nil {
		return client.Mandate{}, err
	}
	return list.Mandates[at], nil
}

// Mandates lists the mandates of a grant that this region keeps.
func (s *Service) Mandates(ctx context.Context, grantID string) (client.MandateList, error) {
	if err := s.checkGrantHome(grantID); err != nil {
		return client.MandateList{}, err
	}
	return read(ctx, s, func(v ledger.View) (client.MandateList, error) { return s.readMandates(v, grantID) })
}

func (s *Service) readMandates(v ledger.View, grantID string) (client.MandateList, error) {
	out := client.MandateList{Mandates: []client.Mandate{}}
	g, err := orNotFound(v.Grant(grantID))
	if err != nil {
		return out, err
	}
	rec, err := v.Mandates(grantID)
	if err != nil || rec == nil {
		return out, err
	}
	over := g.EffectiveStatus(s.today()).Final()
	for _, m := range rec.List {
		shown := client.Mandate{
			MandateID: m.ID, GrantID: grantID, Purpose: string(m.Purpose), Status: m.Status, MaxAmount: LimitText(m.MaxAmount),
			Results: []client.PremiumResult{},
		}
		if over {
			shown.Status = client.MandateEnded
		}
		for _, r := range m.Results {
			shown.Results = append(shown.Results, client.PremiumResult{
				Year: r.Year, Status: r.Status, Amount: r.Amount.String(), Code: string(r.Code), PaymentID: r.PaymentID,
				Time: client.FormatTime(r.At),
			})
		}
		out.Mandates = append(out.Mandates, shown)
	}
	return out, nil
}

// EndMandates ends one mandate of a grant, or all.
func (s *Service) EndMandates(
	ctx context.Context, key ledger.Request, grantID, mandateID string,
) (client.MandateList, bool, error) {
	if err := s.checkGrantHome(grantID); err != nil {
		return client.MandateList{}, false, err
	}
	o, err := s.propose(ctx, &ledger.EndMandates{Request: key, GrantID: grantID, MandateID: mandateID})
	if err != nil {
		return client.MandateList{}, false, err
	}
	if !o.Replay {
		s.awaitMandateNotice(ctx, grantID)
	}
	list, err := s.Mandates(ctx, grantID)
	return list, o.Replay, err
}

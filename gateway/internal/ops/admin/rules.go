package admin

// This file has the operators' calls about regional rules: versions are listed, set and withdrawn, and decisions are
// shown with the facts they were based on.

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/support/finding"
)

const rulesType = "application/yaml"

// listRules lists all versions, oldest first, and then those that were replaced on the day they came into force.
func (s *Server) listRules(_ http.ResponseWriter, r *http.Request) (any, error) {
	out := admin.RulesVersions{Region: s.Config.Region, Versions: []admin.RulesVersion{}}
	book, today := s.Ledger.InForce().Rules, date.Of(s.Now())
	current, err := book.At(today)
	if err != nil {
		current = &policy.Rules{}
	}
	for _, v := range book.Versions() {
		state := "past"
		switch {
		case v.EffectiveFrom == current.EffectiveFrom:
			state = "in_force"
		case v.EffectiveFrom > today:
			state = "to_come"
		}
		out.Versions = append(out.Versions, versionOf(v, state))
	}
	replaced, err := readView(r.Context(), s, ledger.View.RulesHistory)
	if err != nil {
		return nil, err
	}
	for _, v := range replaced {
		out.Versions = append(out.Versions, versionOf(v, "replaced"))
	}
	return out, nil
}

func versionOf(r policy.Rules, state string) admin.RulesVersion {
	data, err := policy.EncodeRules(r)
	if err != nil {
		data = []byte("null") // rules of a book are valid
	}
	return admin.RulesVersion{EffectiveFrom: r.EffectiveFrom.String(), State: state, Rules: data}
}

// showRules returns the version of a day, or the "current" one, as a document.
func (s *Server) showRules(w http.ResponseWriter, r *http.Request) (any, error) {
	day := date.Of(s.Now())
	if from := r.PathValue("from"); from != "current" {
		var err error
		if day, err = date.Parse(from); err != nil {
			return nil, refuseInvalid("Specify a date in the format YYYY-MM-DD, or current.",
				"请填写日期 YYYY-MM-DD 或 current。")
		}
	}
	rules, err := s.Ledger.InForce().Rules.At(day)
	if err != nil || r.PathValue("from") != "current" && rules.EffectiveFrom != day {
		return nil, refuseWith(code.NotFound, "No version of the rules takes effect on that date.", "没有自该日起施行的版本。")
	}
	doc, err := rulebook.Write(*rules)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return ownAnswer{}, nil
	}
	return sendFile(w, rulesType, doc)
}

// setRules proposes a document as a version of the rules.
func (s *Server) setRules(w http.ResponseWriter, r *http.Request) (any, error) {
	if err := requireType(r, rulesType); err != nil {
		return nil, err
	}
	doc, err := io.ReadAll(http.MaxBytesReader(w, r.Body, rulebook.DocumentMax))
	if err != nil {
		return nil, refuseInvalid(err.Error(), "规则文件无法读取或过大。")
	}
	rules, err := rulebook.Read(doc)
	if wrong, ok := errors.AsType[*rulebook.ProblemsError](err); ok {
		var fields []admin.FieldProblem
		for _, p := range wrong.Problems {
			fields = append(fields, admin.FieldProblem(p))
		}
		return nil, refuseFields(fields...)
	}
	if rules, err = s.resolveRules(&rules); err != nil {
		return nil, err
	}
	if s.Ledger.InForce().Format < ledger.FormatResults {
		if rules = rules.WithInterimShare(); rules.NeedsResultsFormat() {
			return nil, refuseWith(code.WrongState,
				"Nodes of the earlier release cannot read a birth_certificate_id_type of more than four digits. "+
					"Finish the upgrade first. See gateway status.",
				"旧版本的节点无法读取超过四位的 birth_certificate_id_type。请先完成升级，见 gateway status。")
		}
	}
	data, err := policy.EncodeRules(rules)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return ownAnswer{}, nil
	}
	c := &change{event: "rules_set", command: &ledger.SetRules{Rules: data}, request: doc}
	isStored := func(v policy.Rules) bool { return bytes.Equal(versionOf(v, "").Rules, data) }
	if !s.Config.Operators.None && slices.ContainsFunc(s.Ledger.InForce().Rules.Versions(), isStored) {
		return admin.RulesChange{EffectiveFrom: rules.EffectiveFrom.String(), Unchanged: true}, nil
	}
	if err = s.requireOpenings(r.Context(), &rules); err != nil {
		return nil, err
	}
	return s.proposeRules(r, rules.EffectiveFrom, c, s.foreseeRules(&rules))
}

// requireOpenings rejects rules whose quotas the core system cannot support. A version that keeps the quotas in force
// passes, so that a fault of the core system does not block other changes.
func (s *Server) requireOpenings(ctx context.Context, next *policy.Rules) error {
	today := date.Of(s.Now())
	current, none := s.Ledger.InForce().Rules.At(today)
	if !next.UsesOpening() || none == nil && current.UsesOpening() && next.AnnualShare == current.AnnualShare &&
		next.CarriedOver == current.CarriedOver && slices.Equal(next.PurposeShares, current.PurposeShares) {
		return nil
	}
	if s.Ledger.Book() != nil && none == nil && !current.UsesOpening() {
		return s.requireListedOpenings(ctx, next)
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := s.Exchange.CheckOpenings(ctx, exchange.SampleSmall)
	if err != nil && none == nil && !current.UsesOpening() {
		return refuse(code.CoreUnavailable)
	}
	if f := s.Exchange.Openings().Judge(next, today); f.Verdict == finding.Failed {
		return refuseWith(code.WrongState, "These rules cannot be used, because "+f.EN+". "+f.FixEN, f.ZH+"，无法使用该规则。"+f.FixZH)
	}
	return nil
}

// foreseeRules returns the commonest reasons for which the log would reject a version.
func (s *Server) foreseeRules(next *policy.Rules) state.Outcome {
	_, none := s.Ledger.InForce().Rules.At(date.Of(s.Now()))
	switch {
	case next.Region != s.Config.Region:
		return state.Refuse(code.InvalidRegion)
	case none == nil && next.EffectiveFrom < date.Of(s.Now()):
		return ledger.RefusePastRules()
	}
	return state.Outcome{}
}

// withdrawRules withdraws a version that is not yet in force.
func (s *Server) withdrawRules(_ http.ResponseWriter, r *http.Request) (any, error) {
	from, err := date.Parse(r.PathValue("from"))
	if err != nil {
		return nil, refuseInvalid("Specify a date in the format YYYY-MM-DD.", "请填写日期 YYYY-MM-DD。")
	}
	c := &ledger.WithdrawRules{From: from}
	return s.proposeRules(r, from, &change{event: "rules_withdrawn", command: c},
		state.Refuse(c.Check(s.Ledger.InForce().Rules, date.Of(s.Now()))))
}

// proposeRules makes a change of the rules, or requests its approval. Nobody is asked to approve a change whose
// rejection is foreseen.
func (s *Server) proposeRules(q *http.Request, from date.Date, c *change, foreseen state.Outcome) (any, error) {
	c.object = from.String()
	isNeeded := !s.Config.Operators.None
	var err error
	o := foreseen
	if !isNeeded {
		o, err = s.proposeAudited(q.Context(), c.event, c.object, c.command)
	}
	switch {
	case err != nil:
		return nil, err
	case o.Code != "":
		reason, reasonZH := o.Detail, o.DetailZH
		if reason == "" {
			reason, reasonZH = o.Code.Message(), o.Code.MessageZH()
		}
		return nil, refuseFields(admin.FieldProblem{
			Field: strings.TrimPrefix(o.Field, "/"), Reason: reason, ReasonZH: reasonZH,
		})
	case isNeeded:
		return s.storeChange(q, dutyOperate, c)
	default:
		return admin.RulesChange{EffectiveFrom: from.String(), Unchanged: o.Replay}, nil
	}
}

// listDecisions returns what the rules decided about the holds of a payment (?payment=) or about one hold (?hold=),
// with the facts.
func (s *Server) listDecisions(_ http.ResponseWriter, r *http.Request) (any, error) {
	q := r.URL.Query()
	out := rulebook.Decisions{PaymentID: q.Get("payment"), Region: s.Config.Region, Decisions: []rulebook.Decision{}}
	err := s.readState(r.Context(), func(v ledger.View) error {
		holds, err := v.HoldsOf(q.Get("payment"))
		if id := q.Get("hold"); id != "" && err == nil {
			var h *ledger.HoldRecord
			if h, err = v.Hold(id); h != nil {
				holds = append(holds, h)
			}
		}
		for _, h := range holds {
			out.PaymentID = h.PaymentID
			out.Decisions = append(out.Decisions, s.decisionOf(h))
		}
		return err
	})
	if err == nil && len(out.Decisions) == 0 {
		return nil, refuseWith(code.NotFound, "No hold on an account in this region has that ID.",
			"本统筹区没有该编号的预扣记录。")
	}
	return out, err
}

// decisionOf converts a hold's record into the decision as the API shows it.
func (s *Server) decisionOf(h *ledger.HoldRecord) rulebook.Decision {
	d := rulebook.Decision{
		HoldID: h.ID, PaymentID: h.PaymentID, GrantID: h.GrantID, Region: s.Config.Region, VisitRegion: h.Origin,
		Payer: h.Payer, PayerName: h.PayerName, Purpose: string(h.Purpose), Institution: h.Institution, VisitID: h.VisitID,
		CheckedAt: h.CheckedAt, Year: h.Year, Status: h.State.API(), Asked: h.Asked.String(), Held: h.Amount.String(),
		Captured: h.Captured.String(), Code: string(h.Code), LimitedBy: string(h.LimitedBy),
	}
	if v := h.Verdict; v != nil && v.Rules != 0 { // a recovered hold has no decision of the rules
		d.Facts = factsOf(v)
	}
	return d
}

func factsOf(v *ledger.Verdict) *rulebook.Facts {
	a := v.LimitFacts
	f := &rulebook.Facts{
		RulesFrom: v.Rules.String(), Scheme: v.Scheme, InsuredStatus: v.Status, GrantUsable: v.GrantUsable,
		PairOpen: v.PairOpen, Balance: a.Balance.String(), OpenHolds: a.OpenHolds.String(),
		YearOpening: a.Opening.String(), OpeningProvisional: v.Provisional, Credited: a.Credited.String(),
		UsedYear: a.UsedYear.String(), UsedVisit: a.UsedVisit.String(), UsedGrant: a.UsedGrant.String(),
		PaymentLimit: a.PaymentLimit.String(), GrantAnnualLimit: a.GrantAnnualLimit.String(),
		AnnualShare: a.Terms.Share.String(), RetainedFloor: a.Terms.Floor.String(), VisitLimit: a.Terms.VisitLimit.String(),
		CarriedOverOnly: a.Terms.CarriedOver, FromVirtualLimit: a.Reserved,
		Given: v.Given.String(), LimitedBy: string(v.LimitedBy),
		Limits: []rulebook.Limit{},
	}
	if a == (policy.LimitFacts{}) {
		return f // refused before any limit was looked at
	}
	if a.GrantMonthlyLimit > 0 {
		f.GrantMonthlyLimit, f.UsedMonth = a.GrantMonthlyLimit.String(), a.UsedMonth.String()
	}
	if a.CountedPart > 0 {
		f.CountedInYear = a.CountedPart.String()
	}
	for i, code := range policy.LimitCodes() {
		f.Limits = append(f.Limits, rulebook.Limit{
			Code: string(code), InForce: v.Limits[i].InForce, Allows: v.Limits[i].Amount.String(),
		})
	}
	return f
}

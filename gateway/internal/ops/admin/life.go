package admin

// This file enters life events: a move, a death or a new identity number. Events that can be applied become one
// approval request. The others get their result immediately.

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/bookentry"
	"gongji/gateway/internal/ops/lifeevent"
	"gongji/internal/bilingual"
)

const (
	lifeBodyMax  = 256 << 10 // bytes of one call
	lifeCallsMax = 8         // concurrent calls to the core system
)

// reviewLifeEvent is an event as its approval request stores it.
type reviewLifeEvent struct {
	Number string `json:"number"`
	Kind   string `json:"kind"`
	Person string `json:"person"`        // masked
	New    string `json:"new,omitempty"` // masked
	// Fingerprint is keyed. It makes the request's digest differ for identities whose masks are equal.
	Fingerprint string `json:"fingerprint"`
}

func (s *Server) enterLifeEvents(w http.ResponseWriter, q *http.Request) (any, error) {
	ctx := q.Context()
	var in admin.LifeEvents
	if decodeBody(w, q, lifeBodyMax, &in) != nil || len(in.Events) == 0 || len(in.Events) > ledger.LifeEventsMax {
		return nil, refuseInvalid(`Send {"events": […]} with 1 to 128 events. Their fields are the `+
			"strings number, kind, id_type, id_number, name, new_id_type, new_id_number and new_name.",
			`请提交 {"events": […]}，每次 1 至 128 笔。字段均为字符串：number、kind、id_type、id_number、name、`+
				"new_id_type、new_id_number、new_name。")
	}
	job := leader.BeginJob(s.Log, "life events", "参保人员变动")
	defer job.End()
	events, err := s.prepareLifeEvents(ctx, in.Events)
	if err = cmp.Or(err, job.Yield(ctx, len(events))); err != nil {
		return nil, err
	}
	c, answer, err := s.previewLifeEvents(ctx, events)
	if err != nil || len(c.Events) == 0 {
		return answer, err
	}
	if callerOf(ctx).anonymous {
		within, cancel := context.WithTimeout(ctx, operatorTimeout)
		defer cancel()
		out, failed := s.Vault.Propose(within, s.Log, c)
		for i, part := range out.Parts {
			answer.Add(lifeevent.ResultOf(c.Events[i].Number, part))
		}
		return answer, checkOutcome(out, failed)
	}
	for i := range c.Events {
		answer.Add(bookentry.Result{Number: c.Events[i].Number, State: bookentry.Waiting})
	}
	answer.Act, err = s.proposeOnce(ctx, admin.LifeEventsPath, s.maskLifeEvents(c), func() (*change, error) {
		return &change{command: c}, nil
	})
	return answer, err
}

// prepareLifeEvents rejects all events if the form of one is wrong.
func (s *Server) prepareLifeEvents(ctx context.Context, list []admin.LifeEvent) ([]ledger.LifeEvent, error) {
	valid := make([]lifeevent.Valid, len(list))
	var wrong []admin.FieldProblem
	for i := range list {
		var problems []bookentry.Problem
		valid[i], problems = lifeevent.Check(&list[i], s.Config.Region)
		for _, p := range append(problems, valid[i].NameDocuments(s.Ledger.InForce().Rules, date.Of(s.Now()))...) {
			wrong = append(wrong, admin.FieldProblem{
				Line: i + 1, Field: fmt.Sprintf("events/%d/%s", i, p.Field), Reason: p.Reason.EN, ReasonZH: p.Reason.ZH,
			})
		}
	}
	if len(wrong) > 0 {
		return nil, refuseFields(wrong...)
	}
	events := make([]ledger.LifeEvent, len(list))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(lifeCallsMax)
	for i := range list {
		g.Go(func() error {
			var err error
			events[i], err = s.Exchange.PrepareLifeEvent(ctx, list[i].Number, ledger.LifeKind(list[i].Kind),
				valid[i].Who, valid[i].Next)
			return err
		})
	}
	err := g.Wait()
	if errors.Is(err, adapters.ErrUnavailable) || errors.Is(err, adapters.ErrUnknown) {
		return nil, refuse(code.CoreUnavailable)
	}
	s.confirmByLaterEvents(events)
	return events, err
}

// confirmByLaterEvents confirms an identity that a later event changes into a confirmed one. A core system knows only
// the last of them.
func (s *Server) confirmByLaterEvents(events []ledger.LifeEvent) {
	confirmed := map[[32]byte]*ledger.LifeEvent{} // by the token of the old number and name
	for i := range slices.Backward(events) {
		e := &events[i]
		if e.New == nil {
			continue
		}
		if later := confirmed[e.New.Name]; later != nil && !e.InCore {
			e.Confirmed, e.Facts = true, later.Facts
		}
		if e.Confirmed || s.Exchange.Core == nil {
			confirmed[e.Person.Name] = e
		}
	}
}

// previewLifeEvents returns the command of the events that can be applied, and the results of the others.
func (s *Server) previewLifeEvents(
	ctx context.Context, events []ledger.LifeEvent,
) (*ledger.EnterLifeEvents, bookentry.Answer, error) {
	c := &ledger.EnterLifeEvents{By: callerOf(ctx).name}
	var answer bookentry.Answer
	err := s.readState(ctx, func(v ledger.View) error {
		for i := range events {
			e := &events[i]
			part, err := v.JudgeLifeEvent(federation.Region(s.Config.Region), e)
			if err != nil {
				return err
			}
			if part != (state.Part{}) {
				answer.Add(lifeevent.ResultOf(e.Number, part))
				continue
			}
			switch older, err := s.findOlderRegion(v, e); {
			case err != nil:
				return err
			case older != "":
				answer.Add(refuseOlderRegion(e.Number, older))
			default:
				c.Events = append(c.Events, *e)
			}
		}
		return nil
	})
	return c, answer, err
}

// findOlderRegion returns a region that keeps a grant to the person and cannot follow a new number, or "".
func (s *Server) findOlderRegion(v ledger.View, e *ledger.LifeEvent) (federation.Region, error) {
	if e.Kind != ledger.LifeNewNumber {
		return "", nil
	}
	found, err := v.FindPerson(e.Person.Tokens())
	if err != nil || found.No == "" {
		return "", err
	}
	regions, err := v.PayerRegions(found.No)
	if err != nil {
		return "", err
	}
	in := s.Ledger.InForce()
	for _, region := range regions {
		link, err := v.Link(region)
		if err != nil || in.IsActivePeer(region) && !in.ByInbox(region) && link.Protocol < federation.ProtocolWallet {
			return region, err
		}
	}
	return "", nil
}

func refuseOlderRegion(number string, region federation.Region) bookentry.Result {
	return bookentry.Result{
		Number: number, State: bookentry.Refused, Code: string(code.NotSupported), Reason: &bilingual.Text{
			EN: fmt.Sprintf("region %s keeps a grant to this person and runs an older version that cannot follow a new "+
				"identity number: enter the event again after that region has upgraded", region),
			ZH: fmt.Sprintf("统筹区 %s 存有该人员的共济关系，但其版本较旧，不支持证件号码变更：请待其升级后重新办理", region),
		},
	}
}

func (s *Server) maskLifeEvents(c *ledger.EnterLifeEvents) map[string][]reviewLifeEvent {
	list := make([]reviewLifeEvent, 0, len(c.Events))
	for i := range c.Events {
		e := &c.Events[i]
		r := reviewLifeEvent{
			Number: e.Number, Kind: string(e.Kind), Person: e.Person.MaskedName + " " + e.Person.MaskedNumber,
		}
		var next [32]byte
		if e.New != nil {
			r.New, next = e.New.MaskedName+" "+e.New.MaskedNumber, e.New.Name
		}
		sum := s.Suite.Sum([]byte(e.Number), e.Person.Name[:], next[:])
		r.Fingerprint = hex.EncodeToString(sum[:8])
		list = append(list, r)
	}
	return map[string][]reviewLifeEvent{"events": list}
}

// explainStaleKeys turns the rejection of a request that was sealed before a key rotation into a usable message.
func explainStaleKeys(out *state.Outcome) {
	if out.Code == ledger.CodeStaleKeys {
		out.Code = code.Conflict
		out.Detail = "A key was rotated after these events were submitted, so none was entered. Submit them again."
		out.DetailZH = "提交后密钥已轮换，未登记任何业务。请重新提交。"
	}
}

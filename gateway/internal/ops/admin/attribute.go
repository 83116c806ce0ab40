package admin

// This file has the calls with which operators name the grants of recovered holds.

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"gongji/adapters"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
)

const attributionMax = 1 << 10 // bytes of a body, for each hold

func (s *Server) attributeHold(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.Attribution
	if decodeBody(w, q, attributionMax, &in) != nil || in.GrantID == "" {
		return nil, refuseInvalid("Specify the grant in the request body: {\"grant_id\": \"g-…\"}.",
			`请在请求体中指明授权：{"grant_id": "g-…"}。`)
	}
	c := &ledger.AttributeHold{HoldID: q.PathValue("id"), GrantID: in.GrantID}
	if err := s.checkAttribution(q.Context(), c); err != nil {
		return nil, err
	}
	return &change{eventHoldAttributed, c.HoldID + " " + c.GrantID, c, in}, nil
}

func (s *Server) attributeHolds(w http.ResponseWriter, q *http.Request) (*change, error) {
	const form = `{"holds": [{"hold_id": "h-…", "grant_id": "g-…"}]}`
	var in admin.Attributions
	err := decodeBody(w, q, ledger.AttributionsMax*attributionMax, &in)
	if err != nil || len(in.Holds) == 0 || len(in.Holds) > ledger.AttributionsMax {
		return nil, refuseInvalidf(
			"Specify 1 to %d holds with their grants: %s.",
			"请指明 1 至 %d 笔冻结及其授权：%s。", ledger.AttributionsMax, form)
	}
	c, seen := new(ledger.AttributeHolds), map[string]bool{}
	var pairs []string
	for _, h := range in.Holds {
		if seen[h.HoldID] {
			return nil, refuseInvalid(h.HoldID+" is listed twice. Name one grant for each hold.",
				h.HoldID+" 重复出现，请为每笔冻结只指定一个授权。")
		}
		one := ledger.AttributeHold(h)
		if err = s.checkAttribution(q.Context(), &one); err != nil {
			return nil, err
		}
		seen[h.HoldID], c.List, pairs = true, append(c.List, one), append(pairs, h.HoldID+" "+one.GrantID)
	}
	return &change{eventHoldAttributed, strings.Join(pairs, ", "), c, in}, nil
}

// checkAttribution rejects the grant of another account, if the core system can tell. It replaces a lost grant ID, so
// that the second operator approves the grant that gets the hold.
func (s *Server) checkAttribution(ctx context.Context, c *ledger.AttributeHold) error {
	payer, err := readView(ctx, s, func(v ledger.View) (*ledger.PersonRecord, error) {
		current, failed := v.CurrentGrantID(c.GrantID)
		if failed != nil {
			return nil, failed
		}
		c.GrantID = current
		return findNamedPayer(v, c)
	})
	keeper, ok := s.Exchange.Core.(adapters.NoteKeeper)
	if err != nil || !ok || payer == nil {
		return err
	}
	who, err := s.Vault.Open(payer.Sealed)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	same := false
	if err = s.Exchange.CheckCore(ctx); err == nil {
		same, err = keeper.IsHoldOf(ctx, c.HoldID, ledger.CorePerson(who))
	}
	switch reason := adapters.ReasonOf(err); {
	case err == nil && same, errors.Is(err, adapters.ErrUnsupported), reason == adapters.ReasonNotHeld:
		return nil
	case err != nil && reason == "":
		return refuseWith(code.CoreUnavailable, "The core system cannot confirm the hold's account. See gateway status.",
			"核心系统目前无法确认该笔冻结所属的账户，请查看 gateway status。")
	}
	return refuseWith(code.IdentityMismatch,
		c.HoldID+" is not on the account of this grant's payer. Find its account in the core system's table hold.",
		c.HoldID+" 不在该授权共济人的账户上，请在核心系统的 hold 表中查找其账户。")
}

// findNamedPayer also keeps mistyped ids out of the log.
func findNamedPayer(v ledger.View, c *ledger.AttributeHold) (*ledger.PersonRecord, error) {
	h, err := v.Hold(c.HoldID)
	if err != nil {
		return nil, err
	}
	g, err := v.Grant(c.GrantID)
	claim, unread := v.Alarm(ledger.AlarmUnattributed, c.HoldID)
	switch {
	case err != nil || unread != nil:
		return nil, errors.Join(err, unread)
	case h == nil && claim == nil:
		return nil, refuseWith(code.NotFound, "This region has no such hold: "+c.HoldID+". See gateway recovery show.",
			"本统筹区没有该笔冻结："+c.HoldID+"。请用 gateway recovery show 核对。")
	case g == nil:
		return nil, refuseWith(code.NotFound,
			"This region has no such grant for "+c.HoldID+". If the grant was lost, the payer must create it again.",
			"本统筹区没有为 "+c.HoldID+" 指定的授权。如已丢失，请共济人重新建立。")
	}
	return v.Person(string(g.Payer))
}

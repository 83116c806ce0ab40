package admin

// This file has the call that shows one insured person.

import (
	"context"
	"net/http"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

const eventCitizenRead = "citizen_read"

// showCitizen responds only after the audit log has recorded the call.
func (s *Server) showCitizen(w http.ResponseWriter, q *http.Request) (any, error) {
	var in admin.CitizenSearch
	if err := readBody(w, q, searchBodyMax, &in); err != nil {
		return nil, err
	}
	ctx := q.Context()
	out, ok := askLeader[admin.Citizen](ctx, s, relayCall{Citizen: &in})
	if !ok {
		var err error
		if out, err = s.findCitizen(ctx, in); err != nil {
			return nil, err
		}
	}
	attrs, err := s.completeFindings(&out.Payments)
	if err != nil {
		return nil, err
	}
	return out, s.writeLine(ctx, s.newLine(ctx, eventCitizenRead, out.Person.IDNumber, auditlog.ResultDone, attrs...))
}

func (s *Server) findCitizen(ctx context.Context, in admin.CitizenSearch) (admin.Citizen, error) {
	number, no := search.NormalizeNumber(in.IDNumber), ""
	err := s.readState(ctx, func(v ledger.View) error {
		var failed error
		if number == "" && search.PaymentOf(in.Of) != "" {
			no, failed = findParty(v, in.Of)
			return failed
		}
		who, failed := search.FindSubject(v, s.Vault, number)
		if why := search.ExplainInvalid(number); failed == nil && why != nil && !who.Certain {
			return refuseInvalid(why.EN, why.ZH)
		}
		if failed == nil && (who.Mask == "" || in.Of != "") {
			return refuseInvalid(
				"Specify either the number of an identity document, or the ID of a payment or hold.",
				"请提供证件号码，或者支付号或冻结号，二者选一。")
		}
		return failed
	})
	if err != nil {
		return admin.Citizen{}, err
	}
	return runSearch(ctx, s, func(ctx context.Context) (admin.Citizen, error) {
		return s.Service.Citizen(ctx, number, no)
	})
}

// findParty returns the person number of a payment's patient, or of a hold's payer.
func findParty(v ledger.View, id string) (string, error) {
	numbers, err := listParties(v, search.PaymentOf(id))
	if strings.HasPrefix(id, "p-") {
		id = ""
	}
	if err == nil && numbers[id] == "" {
		err = refuseWith(code.NotFound,
			"This region's records of the payment do not identify this person. Enter the identity number, or ask the "+
				"person's home region.",
			"本统筹区的这笔支付记录中没有此人的完整身份。请输入证件号码，或向其参保地查询。")
	}
	return numbers[id], err
}

package admin

// This file has the calls by which operators find payments, and open their persons.

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/province"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/search"
)

const (
	eventPaymentsRead  = "payments_read"
	eventPersonsOpened = "persons_opened"

	searchBodyMax = 8 << 10
	searchesMax   = 4 // at a time on one node: each may keep a processor busy
)

func parseSearch(in admin.Search) (*wirepb.Search, error) {
	ask := &wirepb.Search{
		Word: strings.TrimSpace(in.Word), Institution: strings.TrimSpace(in.Institution), Day: in.Day, Before: in.Before,
	}
	if !search.IsList(search.ListAll, in.Before) {
		return nil, refuseInvalid("Set before to next of the previous page.", "before 应为上一页的 next。")
	}
	if ask.GetWord() == "" && (ask.GetInstitution() == "" || in.Day == "") || len(in.Word) > search.WordMax {
		return nil, refuseInvalid(
			"Specify an identity number, or the ID of a bill, visit, payment, hold or refund. You can also specify an "+
				"institution and a date.",
			"请提供证件号码、单据号、就诊号、支付号、冻结号或退费号；或同时提供机构编码和日期。")
	}
	if _, err := parseDay(in.Day); err != nil {
		return nil, err
	}
	if in.Amount != "" {
		yuan, fen, _ := strings.Cut(in.Amount, ".")
		amount, err := money.Parse(yuan + "." + fen + "00"[min(len(fen), 2):])
		if err != nil || amount <= 0 {
			return nil, refuseInvalid("The amount must be in yuan, for example 300.50.",
				"金额以元为单位，如 300.50。")
		}
		ask.Amount = amount.Fen()
	}
	if id := search.PaymentOf(ask.GetWord()); id != "" {
		ask.Word, ask.Payments = "", []string{id}
	}
	return ask, nil
}

// parseDay reads a day that may be left out.
func parseDay(text string) (date.Date, error) {
	day, err := date.Parse(text)
	if text != "" && err != nil {
		return 0, refuseInvalid("The date must have the format YYYY-MM-DD.", "日期格式为 YYYY-MM-DD。")
	}
	return day, nil
}

// parseVisitRegion reads the code of a region, of an alias or of a province. It may be left out.
func (s *Server) parseVisitRegion(text string) (string, error) {
	in := s.Ledger.InForce()
	where := in.ResolveRegion(strings.TrimSpace(text))
	matches := func(r federation.Region) bool { return where == string(r) || where == province.Of(string(r)) }
	if where != "" && !matches(federation.Region(s.Config.Region)) && !slices.ContainsFunc(in.Peers(), matches) {
		return "", refuseInvalid(
			"The region must be the code of this region or of a peer, or the first two digits of such a code for a "+
				"province. See gateway links list.",
			"就医地须为本统筹区或对端统筹区的代码，或其前两位（省份），请用 gateway links list 核对。")
	}
	return where, nil
}

// findPayments searches on this node.
func (s *Server) findPayments(ctx context.Context, in admin.Search) (admin.Findings, error) {
	if in.List != "" {
		return s.listNewest(ctx, in)
	}
	ask, err := parseSearch(in)
	if err != nil {
		return admin.Findings{}, err
	}
	where, err := s.parseVisitRegion(in.Region)
	if err != nil {
		return admin.Findings{}, err
	}
	return runSearch(ctx, s, func(ctx context.Context) (admin.Findings, error) {
		return s.Service.FindPayments(ctx, ask, where)
	})
}

func (s *Server) listNewest(ctx context.Context, in admin.Search) (admin.Findings, error) {
	if !search.IsList(in.List, in.Before) || in != (admin.Search{List: in.List, Before: in.Before}) {
		return admin.Findings{}, refuseInvalid(
			"Set list to all or to a payment's status. The only other field can be before, with next of the previous page.",
			"list 应为 all 或支付的某个状态。此外只能传入 before，其值为上一页的 next。")
	}
	return runSearch(ctx, s, func(ctx context.Context) (admin.Findings, error) {
		return s.Service.ListNewestPayments(ctx, in.List, in.Before)
	})
}

// runSearch limits the number of concurrent searches, and their time.
func runSearch[T any](ctx context.Context, s *Server, run func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	select {
	case s.searches <- struct{}{}:
		defer func() { <-s.searches }()
		return run(ctx)
	case <-ctx.Done():
		var none T
		return none, refuse(code.RateLimited)
	}
}

func (s *Server) findAnywhere(ctx context.Context, in admin.Search) (admin.Findings, error) {
	if found, ok := askLeader[admin.Findings](ctx, s, relayCall{Search: &in}); ok {
		return found, nil
	}
	return s.findPayments(ctx, in)
}

// readPayments searches, and audits what was found before anybody sees it. Without a leader the line stands in the
// node's log at once, and in the audit log later.
func (s *Server) readPayments(ctx context.Context, in admin.Search) (admin.Findings, error) {
	found, err := s.findAnywhere(ctx, in)
	if err != nil {
		return found, err
	}
	attrs, err := s.completeFindings(&found)
	if err != nil {
		return found, err
	}
	if len(found.Payments) == 1 {
		s.addTrail(ctx, &found.Payments[0])
		s.newJudge().AddCoreGap(ctx, &found.Payments[0], s.Exchange.Repairer().FindGap)
	}
	l := s.newLine(ctx, eventPaymentsRead, nameSearch(in), auditlog.ResultDone, attrs...)
	if found.Stale || s.writeLine(ctx, l) != nil {
		s.queueLine(ctx, l)
	}
	return found, nil
}

// completeFindings adds alarms and names, and returns the attributes that list the payments in the audit log.
func (s *Server) completeFindings(found *admin.Findings) ([]auditlog.Attr, error) {
	ids := make([]string, len(found.Payments))
	for i := range found.Payments {
		ids[i] = found.Payments[i].PaymentID
	}
	return append(search.ListInAudit(ids), nameBill(found)...), s.Log.ReadStale(func(r consensus.Reader) error {
		v := s.Ledger.View(r)
		return errors.Join(s.newJudge().AddAlarms(v, found.Payments), s.nameInstitutions(v, found.Payments))
	})
}

// nameBill lets auditors find a read by its bill, if everything that was found belongs to one. It also names
// the bills of closed requests, which have no payment IDs.
func nameBill(found *admin.Findings) []auditlog.Attr {
	var bills []string
	for i := range found.Payments {
		bills = append(bills, found.Payments[i].BillID)
	}
	for i := range found.Requests {
		bills = append(bills, found.Requests[i].BillID)
	}
	if bills = slices.Compact(bills); len(found.Requests) == 0 && (len(bills) != 1 || bills[0] == "") {
		return nil
	}
	return []auditlog.Attr{access.Attr("bill", maskNumbers(strings.Join(bills, " ")))}
}

// nameSearch masks every word but the gateway's own ids: it may be a mistyped number, or a name.
func nameSearch(in admin.Search) string {
	if in.List != "" {
		return "list=" + in.List
	}
	word := strings.TrimSpace(in.Word)
	if search.IsIdentityNumber(word) {
		word = search.NormalizeNumber(word)
	}
	if search.PaymentOf(word) == "" {
		word = maskWord(word)
	}
	return maskNumbers(strings.Join(strings.Fields(word+" "+in.Institution+" "+in.Day+" "+in.Amount+" "+in.Region), " "))
}

func (s *Server) searchPayments(w http.ResponseWriter, q *http.Request) (any, error) {
	var in admin.Search
	if err := readBody(w, q, searchBodyMax, &in); err != nil {
		return nil, err
	}
	return s.readPayments(q.Context(), in)
}

func parsePaymentID(word string) (string, error) {
	if id := search.PaymentOf(word); id != "" {
		return id, nil
	}
	return "", refuseInvalid(
		"That is not the ID of a payment, hold or refund. Search for the payment first to find its ID.",
		"这不是支付号、冻结号或退费号，请先查询。")
}

func (s *Server) showPayment(_ http.ResponseWriter, q *http.Request) (any, error) {
	id, err := parsePaymentID(q.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return s.readPayments(q.Context(), admin.Search{Word: id})
}

// openPersons shows the identities that this region keeps, and only after the audit log has that.
func (s *Server) openPersons(_ http.ResponseWriter, q *http.Request) (any, error) {
	ctx := q.Context()
	id, err := parsePaymentID(q.PathValue("id"))
	if err != nil {
		return nil, err
	}
	found, err := s.findAnywhere(ctx, admin.Search{Word: id})
	if err != nil {
		return nil, err
	}
	if len(found.Payments) != 1 {
		return nil, refuse(code.NotFound)
	}
	var out admin.Persons
	var masks []string
	add := func(part, holdID string, p client.MaskedPerson) {
		masks = append(masks, p.IDNumber)
		out.Persons = append(out.Persons, admin.Person{
			Part: part, HoldID: holdID, IDNumber: p.IDNumber, Name: p.Name, Region: p.Region,
		})
	}
	add("patient", "", found.Payments[0].Patient)
	for _, p := range found.Payments[0].Payers {
		add("payer", p.HoldID, p.Person)
	}
	if err = s.readState(ctx, func(v ledger.View) error { return s.unmaskPersons(v, id, out.Persons) }); err != nil {
		return nil, err
	}
	persons := access.Attr("persons", strings.Join(masks, " "))
	return out, s.writeLine(ctx, s.newLine(ctx, eventPersonsOpened, id, auditlog.ResultDone, persons))
}

// listParties returns the person numbers that this region has for a payment, by hold. The patient's key is empty.
func listParties(v ledger.View, id string) (map[string]string, error) {
	numbers := map[string]string{}
	p, err := v.Payment(id)
	if p != nil {
		numbers[""] = p.Beneficiary.Number
	}
	holds, failed := v.HoldsOf(id)
	for _, h := range holds {
		if h.Account != "" {
			numbers[""], numbers[h.ID] = h.Beneficiary, h.Account
		}
	}
	return numbers, errors.Join(err, failed)
}

func (s *Server) unmaskPersons(v ledger.View, id string, persons []admin.Person) error {
	numbers, err := listParties(v, id)
	for i := range persons {
		err = errors.Join(err, s.unmaskPerson(v, numbers[persons[i].HoldID], &persons[i]))
	}
	return err
}

func (s *Server) unmaskPerson(v ledger.View, no string, p *admin.Person) error {
	kept, err := v.Person(no)
	if kept == nil {
		return err
	}
	who, err := s.Vault.Open(kept.Sealed)
	if errors.Is(err, vault.ErrSealed) { // the keys of its time are destroyed
		return nil
	}
	p.IDNumber, p.Name, p.Clear = who.Number.Clear(), who.Name.Clear(), true
	return err
}

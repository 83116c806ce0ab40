package admin

// This file identifies a list of people by its digest and totals, for the second operator and the audit log.

import (
	"cmp"
	"encoding/hex"
	"math"
	"net/http"
	"regexp"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

var listName = regexp.MustCompile(`^i-[0-9a-f]{24}$`)

// describePeople returns the fingerprint and the totals of the people in one call.
func (s *Server) describePeople(sent config.People, checked []listedPerson) (ledger.ImportPart, error) {
	var part ledger.ImportPart
	for i := range checked {
		f := &checked[i].facts
		part.Totals.Add(ledger.ImportTotals{
			Rows: 1, Balance: f.Balance, Opening: f.Opening, Largest: max(f.Balance, f.Opening),
		})
		if max(part.Totals.Balance, part.Totals.Opening) > partSumMax {
			return part, refuseInvalid("The balances are implausibly large. Check their unit.",
				"余额合计过大，请核对金额单位。")
		}
	}
	var err error
	part.Fingerprint, err = s.fingerprintList(sent)
	return part, err
}

// partSumMax keeps the sum of all parts from overflowing.
const partSumMax = money.Amount(math.MaxInt64 / ledger.ImportPartsMax)

func formatPart(p *ledger.ImportPart) *admin.PeoplePart {
	return &admin.PeoplePart{
		Fingerprint: hex.EncodeToString(p.Fingerprint[:]), Rows: p.Totals.Rows, Balance: p.Totals.Balance.Fen(),
		Opening: p.Totals.Opening.Fen(), Largest: p.Totals.Largest.Fen(),
	}
}

// requestPeople names a list, and requests its approval if it needs one. Wrong totals gain nothing, because admitPeople
// accepts a part only with its true ones.
func (s *Server) requestPeople(w http.ResponseWriter, q *http.Request) (any, error) {
	err := s.requireBook()
	if err != nil {
		return nil, err
	}
	invalid := refuseInvalid("Send 1 to 4,000 parts, as /admin/v1/people/check has returned them.",
		"请按 /admin/v1/people/check 返回的内容提交 1 至 4000 批。")
	var in admin.PeopleImport
	if decodeBody(w, q, grantImportMax, &in) != nil || len(in.Parts) == 0 || len(in.Parts) > ledger.ImportPartsMax {
		return nil, invalid
	}
	c := &ledger.ApproveImport{List: &ledger.ImportedList{Kind: ledger.ListPeople}}
	for _, p := range in.Parts {
		digest, failed := hex.DecodeString(p.Fingerprint)
		n := ledger.PeopleChanges(*cmp.Or(p.Changes, new(admin.PeopleChanges)))
		figures := []int64{
			int64(p.Rows), p.Balance, p.Opening, p.Largest, n.Balance,
			int64(n.Stopped), int64(n.Resumed), int64(n.Restated), int64(n.Added),
		}
		if failed != nil || len(digest) != federation.HashSize || slices.Min(figures) < 0 ||
			slices.Max(figures) > partSumMax.Fen() || len(n.Digest) > 2*importIDBytes {
			return nil, invalid
		}
		totals := ledger.ImportTotals{
			Rows: p.Rows, Balance: money.Amount(p.Balance), Opening: money.Amount(p.Opening), Largest: money.Amount(p.Largest),
		}
		c.Parts = append(c.Parts, ledger.ImportPart{Fingerprint: [federation.HashSize]byte(digest), Totals: totals})
		if p.Changes != nil {
			c.List.People = append(c.List.People, n)
		}
	}
	if len(c.List.People) < len(c.Parts) { // The caller has omitted the changes of a part.
		c.List.People = nil
	}
	c.ID = s.nameList(c.Parts...)
	c.List.Digest = c.ID
	out := admin.GrantImportState{ImportID: c.ID}
	if !s.Config.Operators.None {
		out.Act, err = s.requestList(q.Context(), admin.PeopleImportsPath, c)
	}
	return out, err
}

// admitPeople returns the name of the list that the people belong to. It rejects them if they lack an approval.
func (s *Server) admitPeople(q *http.Request, sent config.People, checked []listedPerson) (string, error) {
	part, err := s.describePeople(sent, checked)
	if err != nil {
		return "", err
	}
	list := cmp.Or(q.URL.Query().Get("import_id"), s.nameList(part))
	if !listName.MatchString(list) {
		return "", refuseInvalid("import_id must be the one that /admin/v1/people/imports has returned.",
			"import_id 须为 /admin/v1/people/imports 返回的编号。")
	}
	if s.Config.Operators.None {
		return list, nil
	}
	approved, err := s.findImport(q.Context(), list)
	if err != nil {
		return "", err
	}
	compared, err := s.comparePeople(q.Context(), checked, &part)
	if err == nil && !coversPeople(approved, part, ledger.PeopleChanges(*compared.Part.Changes), s.Now()) {
		err = refuseWith(code.Forbidden,
			"A second operator must approve these people. An approval ends after seven days, when the token key is "+
				"rotated, and when the list would change something that it did not show. Request one with "+
				"gateway people import of the node's release.",
			"这些人员须经第二名操作员批准。批准满七天、令牌密钥轮换，或名单会带来批准时未显示的变更，批准即失效。"+
				"请用与节点同版本的 gateway people import 申请。")
	}
	return list, err
}

func coversPeople(r *ledger.ImportRecord, part ledger.ImportPart, changes ledger.PeopleChanges, now time.Time) bool {
	if !r.IsValid(now) || r.Order.List == nil {
		return false
	}
	at, most := slices.Index(r.Order.Parts, part), r.Order.List.People
	return at >= 0 && (len(most) == 0 || ledger.CoversChanges(most[at], changes))
}

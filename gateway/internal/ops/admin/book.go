package admin

// This file enters the office's entries into the embedded book: contributions, the owner's own spending, corrections,
// closings and changed names. What one operator may enter takes effect at once; the rest becomes an act of two persons.
// Such an act names persons by account number, because acts are stored and must not contain identities.

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gongji/adapters"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/bookentry"
)

const (
	bookPath    = "/admin/v1/book/"
	entriesPath = bookPath + "entries"
	reviewPath  = bookPath + "reviewed-entries"
	entriesMax  = access.ActBodyMax // bytes of one call
)

// reviewEntry is an entry as the second operator sees it.
type reviewEntry struct {
	bookentry.Entry

	Person string `json:"person"` // as maskPerson writes it
}

type reviewEntries struct {
	Entries []reviewEntry `json:"entries"`
}

// maskPerson writes a person so that the second operator recognises them, and no identity is stored.
func maskPerson(p *ledger.PersonRecord) string { return p.MaskedName + " " + p.MaskedNumber }

// requireBook refuses a call if the region has no embedded book.
func (s *Server) requireBook() error {
	if s.Ledger.Book() == nil {
		return refuseWith(code.NotSupported,
			"This region uses an external core system, so it has no embedded account store.", "本统筹区使用外部核心系统。")
	}
	return nil
}

// enterEntries enters up to 256 entries. If the form of one is wrong, it enters none and answers with everything that
// is wrong.
func (s *Server) enterEntries(w http.ResponseWriter, q *http.Request) (any, error) {
	if err := s.requireBook(); err != nil {
		return nil, err
	}
	var in bookentry.Calls
	if err := readBody(w, q, entriesMax, &in); err != nil {
		return nil, err
	}
	checked, err := s.checkEntries(q.Context(), in.Entries)
	if err != nil {
		return nil, err
	}
	who := callerOf(q.Context())
	c := &ledger.PostEntries{By: who.name}
	var one, two []int // indexes of the entries that one operator may enter, and of the others
	for i := range checked {
		if checked[i].Kind.NeedsTwo(checked[i].Amount) && !who.anonymous {
			two = append(two, i)
			continue
		}
		c.Entries, one = append(c.Entries, checked[i]), append(one, i)
	}
	results, err := s.postEntries(q.Context(), c)
	if err != nil {
		return nil, err
	}
	var answer bookentry.Answer
	for i, r := range results {
		if r.Refused == string(ledger.ReasonTwoNeeded) {
			two = append(two, one[i]) // small, but above what one operator may enter for an account in a year
			continue
		}
		answer.Add(bookentry.ResultOf(c.Entries[i].Number, r))
	}
	if len(two) > 0 {
		err = s.submitForReview(q.Context(), in.Entries, checked, two, &answer)
	}
	return answer, err
}

// checkEntries converts entries for the log, or refuses them with everything that is wrong in them.
func (s *Server) checkEntries(ctx context.Context, list []bookentry.Entry) ([]ledger.Entry, error) {
	if len(list) == 0 || len(list) > bookentry.CallMax {
		return nil, refuseInvalidf(
			"Send 1 to %d entries.",
			"每次须提交1至%d笔。", bookentry.CallMax)
	}
	out := make([]ledger.Entry, 0, len(list))
	wrong := []admin.FieldProblem{}
	for i := range list {
		checked, problems := list[i].Check(s.Config.Region)
		for _, p := range problems {
			wrong = append(wrong, admin.FieldProblem{
				Line: i + 1, Field: fmt.Sprintf("entries/%d/%s", i, p.Field), Reason: p.Reason.EN, ReasonZH: p.Reason.ZH,
			})
		}
		if len(problems) > 0 {
			continue
		}
		e := checked.Entry
		e.Person.Number = list[i].Account
		err := s.identifyPersons(&e, &checked)
		if err != nil {
			return nil, err
		}
		out = append(out, e)
	}
	if len(wrong) > 0 {
		return nil, refuseFields(wrong...)
	}
	return out, s.useStoredNames(ctx, out)
}

// identifyPersons seals the person of an entry and, for a change of name, the person with the new name.
func (s *Server) identifyPersons(e *ledger.Entry, c *bookentry.ValidEntry) error {
	if c.Who == nil {
		return nil
	}
	var err error
	if e.Person, err = s.Vault.Person(*c.Who, s.Vault.NewPersonNumber()); err != nil || c.Named == nil {
		return err
	}
	renamed, err := s.Vault.Person(*c.Named, s.Vault.NewPersonNumber())
	e.Renamed = &renamed
	return err
}

// useStoredNames finds persons whose names the state has in another form, and uses the stored form for them.
func (s *Server) useStoredNames(ctx context.Context, entries []ledger.Entry) error {
	found := make([]ledger.PersonMatch, len(entries))
	err := s.readState(ctx, func(v ledger.View) error {
		for i := range entries {
			tokens := entries[i].Person.Tokens()
			if tokens == nil {
				continue
			}
			var failed error
			// Persons who were sealed with old keys are sealed again when they are proposed.
			if found[i], failed = v.FindPerson(tokens); failed != nil && !errors.Is(failed, ledger.ErrStaleKeys) {
				return failed
			}
		}
		return nil
	})
	for i := 0; i < len(entries) && err == nil; i++ {
		if found[i].Person != nil && !found[i].NameMatches {
			err = s.useStoredName(found[i], &entries[i].Person)
		}
	}
	return err
}

func (s *Server) useStoredName(found ledger.PersonMatch, p *ledger.Person) error {
	who, err := s.Vault.Open(p.Sealed)
	if err != nil {
		return err
	}
	same, stored, err := s.Vault.IsStored(found, who)
	if err != nil || !same {
		return err
	}
	*p, err = s.Vault.Person(stored, p.Number)
	return err
}

// postEntries proposes entries and returns the result of each.
func (s *Server) postEntries(ctx context.Context, c *ledger.PostEntries) ([]state.Part, error) {
	if len(c.Entries) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, operatorTimeout)
	defer cancel()
	if err := s.recallEntries(ctx, c); err != nil {
		return nil, err
	}
	out, err := s.Vault.Propose(ctx, s.Log, c)
	return out.Parts, checkOutcome(out, err)
}

// submitForReview proposes an act of two persons for the entries at the indexes two. Entries that are in the book
// already, or that can never be entered, get their result at once.
func (s *Server) submitForReview(
	ctx context.Context, list []bookentry.Entry, checked []ledger.Entry, two []int, answer *bookentry.Answer,
) error {
	var acts reviewEntries
	err := s.readState(ctx, func(v ledger.View) error {
		for _, i := range two {
			r, result, err := s.newReviewEntry(v, &list[i], &checked[i])
			if err != nil {
				return err
			}
			if result != nil {
				answer.Add(*result)
				continue
			}
			acts.Entries = append(acts.Entries, r)
		}
		return nil
	})
	if err != nil || len(acts.Entries) == 0 {
		return err
	}
	for _, entry := range acts.Entries {
		answer.Add(bookentry.Result{Number: entry.Number, State: bookentry.Waiting})
	}
	answer.Act, err = s.proposeReview(ctx, acts)
	return err
}

// newReviewEntry names an entry's person by account number. If it returns a result, the entry needs no approval.
func (s *Server) newReviewEntry(
	v ledger.View, e *bookentry.Entry, checked *ledger.Entry,
) (reviewEntry, *bookentry.Result, error) {
	out := reviewEntry{Entry: *e}
	refuse := func(r state.Part) (reviewEntry, *bookentry.Result, error) {
		result := bookentry.ResultOf(e.Number, r)
		return out, &result, nil
	}
	if tokens := checked.Person.Tokens(); tokens != nil {
		found, err := v.FindPerson(tokens)
		if err != nil {
			return out, nil, err
		}
		out.Account = found.No
		if found.Person != nil && !found.NameMatches {
			return refuse(state.Part{Refused: "identity"})
		}
	}
	who, err := v.Person(out.Account)
	if err != nil {
		return out, nil, err
	}
	if who == nil || !who.InBook {
		return refuse(state.Part{Refused: "unknown_person"})
	}
	made, err := v.Entry(e.Number)
	if err != nil {
		return out, nil, err
	}
	if made != nil && made.IsReusedBy(checked) {
		return refuse(state.Part{Refused: string(adapters.ReasonConflict)})
	}
	if made != nil {
		return refuse(made.RepeatResult(checked, out.Account))
	}
	out.IDType, out.IDNumber, out.Name, out.Person = "", "", "", maskPerson(who)
	return out, nil, nil
}

// proposeReview proposes the act, or returns the same one if it waits already: a file that is sent twice needs one
// approval.
func (s *Server) proposeReview(ctx context.Context, in reviewEntries) (*bookentry.Act, error) {
	return s.proposeOnce(ctx, reviewPath, in, func() (*change, error) { return s.reviewChange(ctx, in) })
}

// proposeOnce stores an approval request with the body in, unless the same request is already pending.
func (s *Server) proposeOnce(
	ctx context.Context, path string, in any, makeChange func() (*change, error),
) (*bookentry.Act, error) {
	body, err := encodeRequest(in)
	if err != nil {
		return nil, err
	}
	if len(body) > entriesMax {
		return nil, refuse(code.InvalidRequest)
	}
	a := operator.Act{Method: http.MethodPost, Target: path, ContentType: "application/json", Body: body}
	digest := a.Digest(s.Suite)
	act := &bookentry.Act{Digest: hex.EncodeToString(digest[:])}
	err = s.readState(ctx, func(v ledger.View) error {
		return v.Acts(func(a *access.ActRecord) bool {
			if a.State == access.ActPending && a.Digest == digest {
				act.ID = a.ID
			}
			return act.ID == ""
		})
	})
	if err != nil || act.ID != "" {
		return act, err
	}
	c, err := makeChange()
	if err != nil {
		return nil, err
	}
	waits, err := s.storeAct(ctx, dutyOperate, c, a)
	if err != nil {
		return nil, err
	}
	act.ID = waits.ID
	return act, nil
}

// enterReviewed enters entries that two operators agree on.
func (s *Server) enterReviewed(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in reviewEntries
	if err := readBody(w, q, entriesMax, &in); err != nil {
		return nil, err
	}
	return s.reviewChange(q.Context(), in)
}

// reviewChange checks entries for two operators, and makes their change.
func (s *Server) reviewChange(ctx context.Context, in reviewEntries) (*change, error) {
	list := make([]bookentry.Entry, 0, len(in.Entries))
	for i := range in.Entries {
		if in.Entries[i].Account == "" {
			return nil, refuseInvalid(
				"Entries that contain identity details must be sent to "+entriesPath+".",
				"含证件信息的业务请提交至 "+entriesPath+"。")
		}
		in.Entries[i].IDType = "" // an account has none
		list = append(list, in.Entries[i].Entry)
	}
	checked, err := s.checkEntries(ctx, list)
	if err != nil {
		return nil, err
	}
	if err = s.checkMaskedPersons(ctx, in.Entries); err != nil {
		return nil, err
	}
	c := &ledger.PostEntries{Entries: checked, By: callerOf(ctx).name}
	if err = s.recallEntries(ctx, c); err != nil {
		return nil, err
	}
	return &change{command: c, request: in}, nil
}

// checkMaskedPersons checks that each entry shows the person whose account it names: the second operator decides by
// the person, since nobody knows account numbers by heart.
func (s *Server) checkMaskedPersons(ctx context.Context, entries []reviewEntry) error {
	var wrong []admin.FieldProblem
	err := s.readState(ctx, func(v ledger.View) error {
		for i := range entries {
			who, err := v.Person(entries[i].Account)
			if err != nil {
				return err
			}
			if who == nil || entries[i].Person != maskPerson(who) {
				wrong = append(wrong, admin.FieldProblem{
					Line: i + 1, Field: fmt.Sprintf("entries/%d/person", i),
					Reason: "the person does not match the account holder", ReasonZH: "与账户所属人员不符",
				})
			}
		}
		return nil
	})
	if err == nil && len(wrong) > 0 {
		return refuseFields(wrong...)
	}
	return err
}

// entriesAnswer says what became of entries. Refused ones come first, because only the beginning of an act's result is
// shown.
func entriesAnswer(c *ledger.PostEntries, parts []state.Part) bookentry.Answer {
	var answer bookentry.Answer
	for i, r := range parts {
		answer.Add(bookentry.ResultOf(c.Entries[i].Number, r))
	}
	slices.SortStableFunc(answer.Results, func(a, b bookentry.Result) int {
		return strings.Compare(b.Code, a.Code) // only what was refused has one
	})
	return answer
}

// hidesPersons reports whether an act's body must be hidden from the caller. It names persons, though masked, and only
// operators who may decide on the act may see them.
func hidesPersons(who caller, a *access.ActRecord) bool {
	names := strings.HasPrefix(a.Act.Target, bookPath) || a.Act.Target == admin.LifeEventsPath
	return names && !who.anonymous && !who.role.Has(a.Needs)
}

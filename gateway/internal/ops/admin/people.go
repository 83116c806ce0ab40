package admin

// This file imports insured persons into the embedded book while the region runs, and checks such a list beforehand.

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"

	"gongji/adapters"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// peopleMax bounds the body of an import, in bytes: a million persons of a quarter of a KiB each.
const peopleMax = 256 << 20

// receivePeople imports a people file. A new person gets an account. For a person who has one, scheme and status are
// set, and the opening of the present year if it was not published yet; the balance stays as it is. An import that was
// interrupted can be repeated.
func (s *Server) receivePeople(w http.ResponseWriter, r *http.Request) (any, error) {
	people, checked, err := s.readPeople(w, r)
	if err != nil {
		return nil, err
	}
	list, err := s.admitPeople(r, people, checked)
	if err != nil {
		return nil, err
	}
	batch := 0
	err = s.importPeople(r.Context(), people, "", func(ctx context.Context, c *ledger.OpenAccounts) error {
		batch++
		object := fmt.Sprintf("batch %d: %d of %d persons", batch, len(c.Accounts), len(people.People))
		var sum money.Amount
		for i := range c.Accounts {
			sum += c.Accounts[i].Facts.Balance
		}
		return refusalOf(s.proposeAudited(ctx, "people_imported", object, c, access.Attr("balance", sum.String()),
			access.Attr("list", list)))
	})
	return noContent, err
}

// listedPerson is a person of a people file with what the file says about the account.
type listedPerson struct {
	who   person.Person
	facts ledger.Facts
}

// readPeople reads and checks all persons before the first is imported: if one is wrong, nobody is.
func (s *Server) readPeople(w http.ResponseWriter, r *http.Request) (config.People, []listedPerson, error) {
	people, err := config.ReadPeople(http.MaxBytesReader(w, r.Body, peopleMax))
	year := s.Ledger.InForce().BenefitYear(s.Now())
	checked := make([]listedPerson, len(people.People))
	for i := 0; i < len(checked) && err == nil; i++ {
		checked[i].who, checked[i].facts, err = s.parseInsured(people.People[i], year)
	}
	if err == nil {
		err = s.checkOtherForms(people)
	}
	if err != nil {
		return people, nil, refuseInvalid(err.Error(), "人员文件不正确："+err.Error())
	}
	return people, checked, nil
}

// checkOtherForms rejects a list that has one document in two forms, because only the first would get its balance.
func (s *Server) checkOtherForms(people config.People) error {
	first := map[string]int{} // The keys are only those of documents that have several forms.
	for i, p := range people.People {
		who, err := person.Parse(cmp.Or(p.IDType, person.IDTypeResident), p.IDNumber, p.Name, s.Config.Region)
		if err != nil || !who.HasOtherForms() {
			continue
		}
		key := person.DocumentKey(who.IDType, p.IDNumber)
		at, seen := first[key]
		if !seen {
			first[key] = i
		} else if other := people.People[at]; other.IDType != p.IDType || other.IDNumber != p.IDNumber {
			return bilingual.Errorf("admin: people %d and %d of the people file have the same document: remove one",
				"第%d人与第%d人的证件相同：请删除其一", at+1, i+1)
		}
	}
	return nil
}

// checkPeople compares a people file with the accounts that the region has. It changes nothing.
func (s *Server) checkPeople(w http.ResponseWriter, r *http.Request) (any, error) {
	sent, people, err := s.readPeople(w, r)
	if err != nil {
		return nil, err
	}
	part, err := s.describePeople(sent, people)
	if err != nil {
		return nil, err
	}
	return s.comparePeople(r.Context(), people, &part)
}

func (s *Server) comparePeople(
	ctx context.Context, people []listedPerson, part *ledger.ImportPart,
) (admin.RenamedPeople, error) {
	out := admin.RenamedPeople{Renamed: []int{}, Existing: &admin.ExistingPeople{}, Part: formatPart(part)}
	out.Part.Changes = &admin.PeopleChanges{Added: out.Part.Rows, Balance: out.Part.Balance}
	needsOpening := s.needsOpenings()
	err := s.readState(ctx, func(v ledger.View) error {
		for i := range people {
			existing := out.Existing.Count
			if failed := s.comparePerson(v, &people[i], i, &out); failed != nil {
				return failed
			}
			isNew, listed := out.Existing.Count == existing, people[i].facts
			if needsOpening && isNew && listed.Provisional && listed.Balance > 0 {
				out.NoOpening = append(out.NoOpening, i)
			}
		}
		return nil
	})
	return out, err // no_leader also if a new key came into force meanwhile: the client repeats the call
}

// needsOpenings reports whether the rules in force or later ones use opening balances, or may do so.
func (s *Server) needsOpenings() bool {
	book, today := s.Ledger.InForce().Rules, date.Of(s.Now())
	current, none := book.At(today)
	return none != nil || slices.ContainsFunc(book.Versions(), func(r policy.Rules) bool {
		return r.EffectiveFrom >= current.EffectiveFrom && r.UsesOpening()
	})
}

// requireListedOpenings rejects rules that begin to use opening balances while the embedded store has one that is only
// the balance at its import. The store has the exact figure of an account that it has kept since an earlier year.
func (s *Server) requireListedOpenings(ctx context.Context, next *policy.Rules) error {
	in, year := s.Ledger.InForce(), next.BenefitYear(next.EffectiveFrom)
	return s.readState(ctx, func(v ledger.View) error {
		return v.Accounts(func(no string, a adapters.Account, _ money.Amount) error {
			if a.Year != year || !a.Provisional || a.Opening == 0 {
				return ctx.Err()
			}
			isOlder := false
			err := v.Movements(no, func(first adapters.Movement) bool {
				isOlder = in.BenefitYear(first.At) < year
				return false
			})
			if isOlder || err != nil {
				return cmp.Or(err, ctx.Err())
			}
			return refuseWith(code.WrongState,
				"These rules need the opening balances of the accounts that were imported this year. First run "+
					"gateway people import with the column year_opening.",
				"该规则需要本年导入的各账户的年初余额。请先用 gateway people import 导入带年初余额列的名单。")
		})
	})
}

// comparePerson adds the person's place in the file to each list of differences that applies.
func (s *Server) comparePerson(v ledger.View, p *listedPerson, place int, out *admin.RenamedPeople) error {
	found, err := s.Vault.Find(v, p.who)
	if err != nil || found.Person == nil {
		return err
	}
	if !found.Person.InBook {
		left, failed := v.Departure(found.No)
		if left.IsReplaced() {
			out.Renamed = append(out.Renamed, place)
		}
		return failed
	}
	named, _, err := s.Vault.IsStored(found, p.who)
	if err != nil || !named {
		out.Renamed = append(out.Renamed, place)
		return err
	}
	stored, _, err := v.Account(found.No)
	e, changes, listed := out.Existing, out.Part.Changes, p.facts
	e.Count++
	changes.Added--
	changes.Balance -= listed.Balance.Fen()
	if stored.Balance != listed.Balance {
		e.OtherBalance = append(e.OtherBalance, place)
	}
	if !stored.Provisional && !listed.Provisional && stored.Year == listed.Year && stored.Opening != listed.Opening {
		var shown admin.OpeningCorrection
		shown, err = s.describeOpening(v,
			ledger.OpeningCorrection{Account: found.No, Year: stored.Year, Old: stored.Opening, New: listed.Opening})
		e.OtherOpening, e.Corrections = append(e.OtherOpening, place), append(e.Corrections, shown)
	}
	switch {
	case stored.Status != listed.Status && listed.Status != int(policy.StatusNormal):
		changes.Stopped++
	case stored.Status != listed.Status:
		changes.Resumed++
	case stored.Scheme != listed.Scheme:
		changes.Restated++
	default:
		return err
	}
	e.OtherStanding = append(e.OtherStanding, place)
	digest := s.Suite.Sum(fmt.Appendln(nil, changes.Digest, place, stored.Scheme, stored.Status))
	changes.Digest = hex.EncodeToString(digest[:importIDBytes])
	return err
}

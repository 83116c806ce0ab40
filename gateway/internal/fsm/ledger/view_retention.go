package ledger

// This file finds what retention no longer allows: the oldest archives, and the identities that nothing needs.

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// RetentionYearsMin is the shortest retention period. It is far above RequestDays, so a request or a bill whose
// records are deleted is rejected for its age.
const RetentionYearsMin = 3

// ReportedFilesMax is how many files a DeletionReport names.
const ReportedFilesMax = 100

// Names under state.KeyMeta.
const (
	MetaDeletion        = "deletion"
	MetaDeletionReports = "deletion/reports"
	MetaLastUsedSince   = "deletion/since" // since when PartLastUsed is written
)

// Deletion returns the newest order. It is the zero value if nothing was ever deleted or offloaded.
func (v View) Deletion() (Deletion, error) {
	return state.Value[Deletion](v.State, state.KeyMeta, MetaDeletion)
}

// DeletionReports returns what nodes and stores have reported about the newest order.
func (v View) DeletionReports() ([]DeletionReport, error) {
	all, err := state.Value[DeletionReports](v.State, state.KeyMeta, MetaDeletionReports)
	return all.List, err
}

// ExtendDeletion returns the newest order with the marks and digests that another order would give it. It adds only
// archives that are expired and have left the state.
func (v View) ExtendDeletion(c *OrderDeletion) (Deletion, error) {
	d, err := v.Deletion()
	unread := v.Archives(d.Through.Evidence+1, func(a *ArchiveRecord) bool {
		expired := a.No <= c.Through.Evidence && a.Gone && a.Cut.Before(c.Before)
		if expired {
			d.Through.Evidence, d.EvidenceDigest = a.No, a.Digest
		}
		return expired
	})
	err = errors.Join(err, unread, v.extendPaymentDeletion(&d, c))
	head, unread := v.AuditHead()
	line, digest := c.Through.Audit, c.AuditDigest
	if line > head.Forgotten { // the state is from an older backup
		line, digest = head.Forgotten, head.Before
	}
	if line > d.Through.Audit {
		d.Through.Audit, d.AuditDigest = line, digest
	}
	return d, errors.Join(err, unread)
}

func (v View) extendPaymentDeletion(d *Deletion, c *OrderDeletion) error {
	return v.PaymentArchives(d.Through.Payments+1, func(a *PaymentArchive) bool {
		expired := a.No <= c.Through.Payments && a.Gone && a.Last.Before(c.Before)
		if expired {
			d.Through.Payments, d.PaymentsDigest = a.No, a.Digest
		}
		return expired
	})
}

// IsDone reports whether the place has no expired archive.
func (r *DeletionReport) IsDone() bool { return r.Left == 0 && r.Problem == "" }

// Limits of the deletion of persons.
const (
	// personsCheckedMax and PersonsDeletedMax limit one page, so that no view is held long and no entry takes long.
	personsCheckedMax = 4096
	PersonsDeletedMax = 32
	// expiredGrantsMax is how many grants a deleted person can have in each role. A person with more is kept.
	expiredGrantsMax = 1024
)

// PartLastUsed and a person number name the time of the last TouchPerson, under state.KeyLife.
const PartLastUsed = "u"

// Expiry decides whether the state still needs a person. It keeps the first error, after which nothing is expired.
type Expiry struct {
	View
	Before time.Time
	Err    error
}

// ListGrants returns a person's grants in one index. It stops at one more than a deleted person can have.
func (e *Expiry) ListGrants(letter byte, no string) []string {
	keys := state.Keys(e.State, state.KeyOf(letter, no), "", expiredGrantsMax+1)
	for i := range keys {
		keys[i] = LastPart(keys[i])
	}
	return keys
}

func (e *Expiry) keepError(err error) { e.Err = cmp.Or(e.Err, err) }

// IsExpired keeps every account, also a closed one: an outdated list of people would open it again with its balance.
func (e *Expiry) IsExpired(no string) bool {
	p, err := e.Person(no)
	if e.keepError(err); p == nil || p.InBook {
		return p == nil && e.Err == nil
	}
	mark, err := e.Departure(no)
	if e.keepError(err); mark.IsReplaced() && !e.IsExpired(mark.Successor) {
		return false
	}
	last, err := state.Value[TimeRecord](e.State, state.KeyLife, PartLastUsed+no)
	e.keepError(err)
	ended, used := e.ListGrants(state.KeyEndedIndex, no), last.At
	if used.IsZero() && (len(ended) > 0 || mark != nil && !mark.IsReplaced()) { // it was written by an older format
		since, failed := state.Value[TimeRecord](e.State, state.KeyMeta, MetaLastUsedSince)
		e.keepError(failed)
		used = cmp.Or(since.At, e.Before)
	}
	if !used.Before(e.Before) || len(ended) > expiredGrantsMax || len(e.ListGrants(state.KeyIndex, no)) > 0 {
		return false
	}
	for _, letter := range []byte{state.KeyByPayer, state.KeyByBeneficiary} {
		ids := e.ListGrants(letter, no)
		if len(ids) > expiredGrantsMax || slices.ContainsFunc(ids, e.isGrantNeeded) {
			return false
		}
	}
	return !e.hasOpenPremium(no) && e.Err == nil
}

func (e *Expiry) isGrantNeeded(id string) bool {
	g, err := e.Grant(id)
	if e.keepError(err); g == nil {
		return false
	}
	r := &g.Reserve
	if !g.Status.Final() || !g.ChangedAt.Before(e.Before) || r.Left != 0 || r.Overdrawn != 0 || r.ReportWaits {
		return true
	}
	c, err := state.Value[Cover](e.State, state.KeyCover, id)
	if e.keepError(err); len(c.Holds) > 0 || len(c.TopUps) > 0 || c.Call != 0 {
		return true
	}
	m, err := state.Value[MandatesRecord](e.State, state.KeyMandate, GrantMandatesKey(id))
	if e.keepError(err); slices.ContainsFunc(m.List, func(m Mandate) bool { return m.Status == MandateActive }) {
		return true
	}
	retained := false
	prefix := state.KeyOf(state.KeyStatement, string(g.Payer))
	e.State.Scan(prefix, state.PrefixEnd(prefix), func(_, under []byte) bool {
		retained = string(under) == id
		return !retained
	})
	return retained
}

// hasOpenPremium looks at the last years in which a grant could have paid a premium for the person.
func (e *Expiry) hasOpenPremium(no string) bool {
	for _, purpose := range policy.PremiumPurposes() {
		for year := date.Of(e.Before).Year() - 1; year <= date.Of(e.Before).Year()+1; year++ {
			rec, err := e.Premium(PremiumKey(purpose, year, no))
			if e.keepError(err); rec != nil && rec.State.IsOpen() {
				return true
			}
		}
	}
	return false
}

// FindExpiredPersons returns the page that follows the position of an order, and how many persons it has checked. It
// sees archived payments only if the view does.
func (v View) FindExpiredPersons(d *Deletion) (*DeletePersons, int, error) {
	k, err := v.Keys()
	page := &DeletePersons{Ordered: d.Ordered, Generation: k.Generation, Last: true}
	if d.Generation == k.Generation { // a rotation changes the order of the tokens
		page.After = d.After
	}
	letter, in := TokenIndexPrefix(k.Generation)
	keys := state.Keys(v.State, state.Key(letter, in), in+string(page.After), personsCheckedMax+1)
	e, checked := &Expiry{v, d.Before, err}, 0
	for _, key := range keys {
		if page.Last = checked < personsCheckedMax && len(page.Tokens) < PersonsDeletedMax; !page.Last {
			break
		}
		t, failed := state.Value[TokenRecord](v.State, letter, key)
		e.keepError(failed)
		checked++
		if page.Next = []byte(key[len(in):]); e.IsExpired(t.Person) {
			page.Tokens = append(page.Tokens, DeletedToken{[32]byte(page.Next)})
		}
	}
	return page, checked, e.Err
}

// MayDeletePersons is false while grants and holds may still be rebuilt, and while tokens are being replaced.
func (f InForce) MayDeletePersons() bool {
	under, rotating := f.Keys.ActiveRotation()
	// A scheduled rotation may wait for a node for weeks, and changes no record meanwhile.
	if !f.ReplaysBefore(FormatUpkeep) {
		rotating = under.Stage == RotationMoving
	}
	return !rotating && !f.History.InRecovery() && len(f.History.Unsettled) == 0
}

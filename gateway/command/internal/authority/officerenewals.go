package authority

// This file decides what the members' renewal requests and vetoes do to a draft.

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/cluster/upkeep"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/lists"
)

const (
	// signingTime is how long a draft may wait for its signatures without shortening the veto period.
	signingTime = 7 * oneDay
	keyOverlap  = upkeep.KeyOverlap
	keyValidity = OfferDays * oneDay
	csrMax      = 1 << 10 // bytes; the subject goes into the directory twice

	eventRenewed   = "renewed"
	eventWithdrawn = "withdrawn" // from the draft
	eventVetoed    = "vetoed"    // after its publication
)

// renewals is one pass over the stored reports.
type renewals struct {
	office OfficeFolder
	now    time.Time
	live   *federation.Directory // nil before the first version
	store  *reportStore

	certify func(*cert.Request, []federation.Key) error // nil in a rehearsal
	room    int                                         // bytes that renewals may still add
	paused  bool                                        // the inbox has unread reports, so no key is added

	exceptions []finding.Finding
	events     []officeEvent
	isOverdue  bool // A routine request is older than requestWaitMax, and not published.
}

// renewal is a stored request. csr is nil if it is malformed.
type renewal struct {
	*storedRequest

	paper  papers.Paper[papers.Renewal]
	member *federation.Member // in the draft
	csr    *cert.Request
}

func (o OfficeFolder) readRenewals(p *cli.Program) (*renewals, error) {
	store, err := o.readReports()
	r := &renewals{office: o, now: p.Now().UTC().Truncate(time.Second), store: store}
	if err == nil && o.PreviousFile() != "" {
		r.live, err = cli.ReadDirectory(o.PreviousFile())
	}
	return r, err
}

func parseRenewal(s *storedRequest, m *federation.Member) renewal {
	q := renewal{storedRequest: s, paper: s.read(), member: m}
	body := q.paper.Body
	csr, err := cert.ParseRequest(emm.New(), body.CSR)
	if err != nil || len(body.CSR) > csrMax || body.Region != string(m.Code) || csr.Region != body.Region {
		return q
	}
	// Root keys have the same rules for IDs and public keys as the keys of members.
	pair := []federation.RootKey{{ID: body.Sign, Public: csr.Public}, {ID: body.Seal, Public: csr.Seal}}
	if (federation.Roots{Keys: pair, Threshold: 1}).Check() == nil {
		q.csr = csr
	}
	return q
}

func (q renewal) keysFrom(start time.Time) []federation.Key {
	body, end := q.paper.Body, start.Add(keyValidity)
	return []federation.Key{
		{ID: body.Sign, Use: federation.UseSign, Public: q.csr.Public, NotBefore: start, NotAfter: end},
		{ID: body.Seal, Use: federation.UseSeal, Public: q.csr.Seal, NotBefore: start, NotAfter: end},
	}
}

// findIn returns the request's signing key, if the member lists it.
func (q renewal) findIn(m *federation.Member) (federation.Key, bool) {
	if q.csr == nil || m == nil {
		return federation.Key{}, false
	}
	k, listed := findKey(*m, q.paper.Body.Sign)
	return k, listed && bytes.Equal(k.Public, q.csr.Public)
}

func (r *renewals) isPublished(q renewal) bool {
	m, _ := r.live.Member(q.member.Code)
	_, listed := q.findIn(m)
	return listed
}

func (r *renewals) note(event string, q renewal) {
	r.events = append(r.events, officeEvent{
		Event: event, Region: string(q.member.Code), Fingerprint: q.paper.Fingerprint(emm.New()), Detail: q.paper.Body.Sign,
	})
}

// except shows no fingerprint, because the one that resolves an exception must come from the region.
func (r *renewals) except(q renewal, f finding.Finding) {
	if f.FixEN == "" {
		f = f.Fix("Call the region. If the request is its own, run gateway office renew --fingerprint. Otherwise revoke "+
			"the key that signed it.",
			"请致电该统筹区。申请属实的，执行 gateway office renew --fingerprint；否则吊销签署它的密钥。")
	}
	r.exceptions = append(r.exceptions, f.Show(fmt.Sprintf("%s %.64q", q.member.Code, q.paper.Body.Sign)))
}

// findVeto ignores a veto whose signer has been revoked since, because a thief may have sent it.
func (r *renewals) findVeto(m *federation.Member, ids ...string) (storedVeto, bool) {
	for _, id := range ids {
		veto, found := r.store.of(m.Code).Vetoes[id]
		if signer, _ := findKey(*m, veto.By); found && !signer.Revoked {
			return veto, true
		}
	}
	return storedVeto{}, false
}

// withdraw takes back the keys of a member that become valid at that time.
func (r *renewals) withdraw(m *federation.Member, start time.Time) error {
	for _, k := range slices.Clone(m.Keys) {
		if k.Revoked || !k.NotBefore.Equal(start) {
			continue
		}
		older := r.live
		for _, listed := older.Key(m.Code, k.ID); listed && older.Version() > 1; _, listed = older.Key(m.Code, k.ID) {
			var err error
			if older, err = cli.ReadDirectory(r.office.versionPath(older.Version() - 1)); err != nil {
				return err
			}
		}
		var olderKeys []federation.Key
		if old, listed := older.Member(m.Code); listed {
			olderKeys = old.Keys
		}
		event := officeEvent{Event: eventWithdrawn, Region: string(m.Code), Detail: k.ID}
		_, published := r.live.Key(m.Code, k.ID)
		if root.WithdrawKey(m, k, published, olderKeys); published {
			event.Event = eventVetoed
		}
		r.events = append(r.events, event)
	}
	return nil
}

func (r *renewals) applyVetoes(m *federation.Member) error {
	for _, id := range lists.Keys(r.store.of(m.Code).Vetoes) {
		k, listed := findKey(*m, id)
		switch _, vetoed := r.findVeto(m, id); {
		case !listed || !vetoed || k.Revoked:
		case r.now.Before(k.NotBefore):
			if err := r.withdraw(m, k.NotBefore); err != nil {
				return err
			}
		case k.ValidAt(r.now):
			r.exceptions = append(r.exceptions, finding.Fail("a vetoed key is already valid", "被否决的密钥已经生效").
				Show(fmt.Sprint(m.Code, " ", id)).Fix("Call the region, and run gateway directory revoke if it does not own "+
				"the key.", "请致电该统筹区，必要时执行 gateway directory revoke。"))
		}
	}
	return nil
}

// exceptIfRevoked reports the upcoming keys of a published request whose signer has been revoked since. A thief may
// have sent it, and the region cannot veto without a valid key.
func (r *renewals) exceptIfRevoked(q renewal) {
	if signer, _ := findKey(*q.member, q.paper.KeyID); !signer.Revoked || q.Confirmed || !r.isPublished(q) {
		return
	}
	for _, id := range []string{q.paper.Body.Sign, q.paper.Body.Seal} {
		if k, listed := findKey(*q.member, id); listed && !k.Revoked && r.now.Before(k.NotBefore) {
			r.exceptions = append(r.exceptions, finding.Fail("a revoked key has requested a key that will become valid",
				"即将生效的密钥是由已吊销的密钥申请的").Show(fmt.Sprint(q.member.Code, " ", id)).
				Fix("Call the region, and run gateway directory revoke if it does not own the key.",
					"请致电该统筹区。该密钥不属于它的，执行 gateway directory revoke。"))
		}
	}
}

// listPending returns the requests of a member that are not published, dismissed or vetoed. It also counts those that
// were sent again after their veto, because a thief may have vetoed them to make room for another one.
func (r *renewals) listPending(m *federation.Member) ([]renewal, int) {
	var pending []renewal
	contested := 0
	for _, s := range r.store.of(m.Code).Requests {
		q := parseRenewal(s, m)
		r.exceptIfRevoked(q)
		switch veto, vetoed := r.findVeto(m, q.paper.Body.Sign, q.paper.Body.Seal); {
		case s.Dismissed:
		case vetoed && s.Seen.After(veto.First):
			contested++
			r.except(q, finding.Fail("a vetoed key is still being requested", "已被否决的密钥仍在申请").
				Fix("Call the region, because its current key may be stolen.", "请致电该统筹区：其现用密钥可能已被盗。"))
		case !vetoed && !r.isPublished(q):
			pending = append(pending, q)
		}
	}
	return pending, contested
}

// judge returns why a request needs a typed fingerprint, and false if it is routine.
func (r *renewals) judge(q renewal, pending int) (finding.Finding, bool) {
	m := *q.member
	signer, _ := findKey(m, q.paper.KeyID)
	isSuperseded := slices.ContainsFunc(m.Keys, func(k federation.Key) bool {
		return k.Use == federation.UseSign && !k.Revoked && k.ID != q.paper.Body.Sign && k.NotBefore.After(signer.NotBefore)
	})
	switch {
	case m.State == federation.MemberClosed:
		return finding.Fail("a closed member requests a renewal", "已关闭的成员申请换发").
			Fix("Ask the region to veto its new keys.", "请通知该统筹区否决其新密钥。"), true
	case q.csr == nil:
		return finding.Fail("a renewal request is malformed", "换发申请格式有误"), true
	case q.Confirmed:
	case !isSignedBy(q.paper, m, r.now):
		return finding.Fail("a renewal request is not signed by a valid key", "换发申请未经有效密钥签名"), true
	case pending > 1 || isSuperseded || r.now.Sub(r.store.of(m.Code).Overflow) < reportKept:
		return finding.Fail("one member has two different renewal requests", "同一成员有两份不同的换发申请"), true
	}
	return finding.Finding{}, false
}

// sortOut returns the request of a member that may be added to the draft. It withdraws those that must not stay there.
func (r *renewals) sortOut(m *federation.Member) ([]renewal, error) {
	var due []renewal
	pending, contested := r.listPending(m)
	for _, q := range pending {
		k, drafted := q.findIn(m)
		if !drafted { // the draft with the confirmed keys was discarded
			q.Confirmed, q.Early = false, false
		}
		why, isException := r.judge(q, len(pending)+contested)
		isLate := !q.Early && k.NotBefore.Before(r.now.Add(papers.VetoPeriod))
		if drafted && (isException || isLate) {
			if err := r.withdraw(m, k.NotBefore); err != nil {
				return nil, err
			}
		}
		if isException {
			r.except(q, why)
			continue
		}
		r.isOverdue = r.isOverdue || r.now.Sub(q.paper.Body.Made) > requestWaitMax
		if !drafted || isLate {
			due = append(due, q)
		}
	}
	return due, nil
}

// apply changes the draft. If it has no room for all renewals, the keys that expire first are renewed.
func (r *renewals) apply(d *federation.DirectoryData) error {
	var due []renewal
	for i := range d.Members {
		m := &d.Members[i]
		if r.store.Members[m.Code] == nil {
			continue
		}
		r.store.of(m.Code).forgetOld(*m, r.now)
		err := r.applyVetoes(m)
		own, failed := r.sortOut(m)
		if err = cmp.Or(err, failed); err != nil {
			return err
		}
		due = append(due, own...)
	}
	if r.paused {
		return nil
	}
	slices.SortStableFunc(due, func(a, b renewal) int { return findKeysEnd(*a.member).Compare(findKeysEnd(*b.member)) })
	start := r.now.Add(papers.VetoPeriod + signingTime)
	for _, q := range due {
		if findKeysEnd(*q.member).Before(start) {
			r.except(q, finding.Fail("the old key would expire before the new one is valid", "旧密钥将在新密钥生效前到期").
				Fix("Call the region, and run gateway office renew --fingerprint FP --not-before 0s.",
					"请致电该统筹区，然后执行 gateway office renew --fingerprint FP --not-before 0s。"))
		} else if r.certify != nil && r.room < 0 {
			r.except(q, finding.Warn("the directory is full, so a renewal waits", "目录已满，换发推迟").
				Fix("Publish, and renew again. If it is still full, wait until replaced keys have expired.",
					"请先发布，再次续期。如果仍然已满，请等被替换的密钥过期。"))
		} else if err := r.add(d, q, start); err != nil {
			r.except(q, finding.Fail("the new keys cannot be listed", "无法列入新密钥").Fix(err.Error(), err.Error()))
		}
	}
	return nil
}

// rehearse finds out what apply would do to a draft, and changes nothing.
func (r *renewals) rehearse(d federation.DirectoryData) error {
	d.Members = slices.Clone(d.Members)
	for i := range d.Members {
		d.Members[i].Keys = slices.Clone(d.Members[i].Keys)
	}
	return r.apply(&d)
}

// add lists the keys of a request. After an error, the draft is unchanged.
func (r *renewals) add(d *federation.DirectoryData, q renewal, start time.Time) error {
	keys := q.keysFrom(start)
	for _, m := range d.Members {
		for _, k := range m.Keys {
			if slices.ContainsFunc(keys, func(n federation.Key) bool {
				return bytes.Equal(n.Public, k.Public) || m.Code == q.member.Code && n.ID == k.ID
			}) {
				return cli.RefuseWith("%s already has the key %s: the region must generate new keys",
					"%s 已有密钥 %s：该统筹区须生成新密钥", m.Code, k.ID)
			}
		}
	}
	if r.certify != nil {
		if err := r.certify(q.csr, keys); err != nil {
			return err
		}
	}
	alone := federation.DirectoryData{Members: []federation.Member{*q.member}}
	alone.Members[0].Keys = slices.Clone(q.member.Keys)
	if err := root.Rotate(&alone, q.member.Code, keys, start.Add(keyOverlap)); err != nil {
		return err
	}
	q.member.Keys = alone.Members[0].Keys
	r.room -= 2 * (len(keys[0].Certificate) + len(keys[1].Certificate)) // more than they take
	r.note(eventRenewed, q)
	return nil
}

// findKeysEnd returns when a member stops having both a signing key and an encryption key.
func findKeysEnd(m federation.Member) time.Time {
	ends := make(map[federation.KeyUse]time.Time)
	for _, k := range m.Keys {
		if !k.Revoked && k.NotAfter.After(ends[k.Use]) {
			ends[k.Use] = k.NotAfter
		}
	}
	return slices.MinFunc([]time.Time{ends[federation.UseSign], ends[federation.UseSeal]}, time.Time.Compare)
}

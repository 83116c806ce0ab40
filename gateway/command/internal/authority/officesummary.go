package authority

// This file summarizes a draft for its signers. The authority's folder is not signed, so nothing in it is believed. A
// change is counted instead of listed only if the member's own signature and the previous version prove it routine.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/textfile"
)

// joinSome lists up to 20 names, and counts the rest.
func joinSome(names []string) string {
	const shown = 20
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s (+%d)", strings.Join(names[:shown], ", "), len(names)-shown)
}

func (r *renewals) summarize(p *cli.Program, before, after federation.DirectoryData) error {
	if r.live != nil {
		if err := r.rehearse(after); err != nil {
			return err
		}
	}
	for _, e := range r.events {
		if e.Event != eventRenewed {
			r.exceptions = append(r.exceptions, judgeOutdated(e))
		}
	}
	return r.printSummary(p, before, after)
}

// judgeOutdated describes a key that the next gateway office renew will withdraw.
func judgeOutdated(e officeEvent) finding.Finding {
	f := finding.Fail("a key in the draft is vetoed or disputed, or too little of its veto period is left",
		"草稿中的密钥已被否决、存在争议，或否决期已不足")
	if e.Event == eventVetoed {
		f = finding.Fail("a veto is waiting to be published", "有否决尚待发布")
	}
	return f.Show(e.Region+" "+e.Detail).Fix("Run gateway office renew now, and then sign and publish.",
		"请立即执行 gateway office renew，然后签名并发布。")
}

func (r *renewals) printSummary(p *cli.Program, before, after federation.DirectoryData) error {
	return errors.Join(r.printChanges(p, before, after),
		printOfficeFindings(p, "keys", judgeKeyEnds(after.Members, r.now)...),
		printOfficeFindings(p, "EXCEPTION", r.exceptions...))
}

func (r *renewals) printChanges(p *cli.Program, before, after federation.DirectoryData) error {
	before.Members = slices.Clone(before.Members)
	dropped, routine := hideExpiredKeys(&before, after, r.now), 0
	var fingerprints []finding.Finding
	for _, m := range after.Members {
		at := slices.IndexFunc(before.Members, func(o federation.Member) bool { return o.Code == m.Code })
		if at < 0 {
			fingerprints = append(fingerprints, r.office.describeAdmission(m))
			continue
		}
		fingerprints = append(fingerprints, r.describeReplacement(before.Members[at], m)...)
		switch q, found := r.findRenewal(&before.Members[at], &m); {
		case !found:
		case r.isRoutine(q, before.Members[at]):
			before.Members[at].Keys = m.Keys
			routine++
		default:
			fingerprints = append(fingerprints, finding.Warn("a renewal is not routine, so compare its fingerprint",
				"非例行换发，请核对其指纹").Show(fmt.Sprint(m.Code, " ", q.paper.Fingerprint(emm.New()))))
		}
	}
	err := printLines(p, root.Changes(before, after))
	if routine+dropped > 0 {
		err = errors.Join(err, p.PrintPair("routine renewals, each signed by its member: %d; expired keys removed: %d",
			"经成员本身签名的例行换发 %d 项；移除过期密钥 %d 个", routine, dropped))
	}
	return errors.Join(err, printOfficeFindings(p, "request", fingerprints...))
}

func printOfficeFindings(p *cli.Program, step string, all ...finding.Finding) error {
	var err error
	for _, f := range all {
		f.Step = step
		err = errors.Join(err, p.Print("%s\n", p.Out.FormatFinding(f)))
	}
	return err
}

// hideExpiredKeys removes from before the keys that after has dropped by the rules, and returns their number.
func hideExpiredKeys(before *federation.DirectoryData, after federation.DirectoryData, now time.Time) int {
	pruned := federation.DirectoryData{Issued: now, Members: slices.Clone(before.Members)}
	root.DropExpiredKeys(&pruned)
	count := 0
	for i, m := range before.Members {
		next, _ := findMember(after.Members, m.Code)
		before.Members[i].Keys = slices.DeleteFunc(slices.Clone(m.Keys), func(k federation.Key) bool {
			_, needed := findKey(pruned.Members[i], k.ID)
			_, kept := findKey(next, k.ID)
			return !needed && !kept
		})
		count += len(m.Keys) - len(before.Members[i].Keys)
	}
	return count
}

// findRenewal returns the stored request whose keys after lists, and before does not.
func (r *renewals) findRenewal(before, after *federation.Member) (renewal, bool) {
	for _, s := range r.store.of(after.Code).Requests {
		if _, old := findKey(*before, s.read().Body.Sign); old {
			continue
		}
		q := parseRenewal(s, after)
		if _, listed := q.findIn(after); listed {
			return q, true
		}
	}
	return renewal{}, false
}

// isRoutine reports whether the member's keys are exactly what an automatic renewal makes of those before.
func (r *renewals) isRoutine(q renewal, before federation.Member) bool {
	sign, _ := q.findIn(q.member)
	if q.Confirmed || !isSignedBy(q.paper, before, r.now) || sign.NotBefore.Before(r.now.Add(papers.VetoPeriod)) ||
		sign.NotBefore.After(r.now.Add(papers.VetoPeriod+signingTime+oneDay)) {
		return false
	}
	before.Keys = slices.Clone(before.Keys)
	want := federation.DirectoryData{Members: []federation.Member{before}}
	err := root.Rotate(&want, before.Code, q.keysFrom(sign.NotBefore), sign.NotBefore.Add(keyOverlap))
	return err == nil && slices.EqualFunc(want.Members[0].Keys, q.member.Keys, func(a, b federation.Key) bool {
		return a.ID == b.ID && a.Use == b.Use && bytes.Equal(a.Public, b.Public) && a.Revoked == b.Revoked &&
			a.NotBefore.Equal(b.NotBefore) && a.NotAfter.Equal(b.NotAfter) &&
			(a.Certificate == nil || bytes.Equal(a.Certificate, b.Certificate))
	})
}

// describeAdmission computes the fingerprint of the stored request that has exactly the keys of a new member.
func (o OfficeFolder) describeAdmission(m federation.Member) finding.Finding {
	var offer federation.Member
	var fingerprint string
	text, _ := textfile.Read(o.requestPath(m.Code), DraftMax) // gateway directory add-region stores none
	if paper, err := papers.Read[papers.JoinRequest](text); err == nil {
		offer, fingerprint = paper.Body.Offer, paper.Fingerprint(emm.New())
	} else if request, err := cli.ParseJSON[mail.AdmissionRequest](text); err == nil {
		if identity, err := json.Marshal(request.Identity()); err == nil {
			offer, fingerprint = request.Offer, papers.Fingerprint(emm.New(), identity)
		}
	}
	if !isListed([]federation.Member{m}, offer) || !isListed([]federation.Member{offer}, m) {
		return finding.Warn("no stored request has the keys of a new member", "新成员的密钥没有对应的申请").Show(m.Code)
	}
	return finding.Pass("fingerprint of a new member's request", "新成员申请的指纹").Show(fmt.Sprint(m.Code, " ", fingerprint))
}

// judgeKeyEnds reports the members whose newest keys expire within 60 days, the earliest first.
func judgeKeyEnds(members []federation.Member, now time.Time) []finding.Finding {
	ending := slices.DeleteFunc(slices.Clone(members), func(m federation.Member) bool {
		return m.State == federation.MemberClosed || findKeysEnd(m).Sub(now) > federation.ExpiryWarning
	})
	if len(ending) == 0 {
		return nil
	}
	slices.SortStableFunc(ending, func(a, b federation.Member) int { return findKeysEnd(a).Compare(findKeysEnd(b)) })
	names := make([]string, len(ending))
	for i, m := range ending {
		if names[i] = string(m.Code); !findKeysEnd(m).IsZero() {
			names[i] += " " + findKeysEnd(m).Format(time.DateOnly)
		}
	}
	return []finding.Finding{
		finding.Fail("the keys of these members expire within 60 days, or are not valid any more",
			"这些成员的密钥将在 60 天内到期，或已失效").Show(joinSome(names)).Fix(
			"Ask these regions to request a renewal, and run gateway office renew.", "请这些统筹区申请换发，然后执行 gateway office renew。"),
	}
}

// listWithoutKeys returns the members that are not closed, and lack a valid signing key or encryption key.
func listWithoutKeys(d *federation.Directory, now time.Time) []string {
	var codes []string
	for _, m := range d.Members() {
		_, signs := d.SignKey(m.Code, now)
		if _, seals := d.SealKey(m.Code, now); m.State != federation.MemberClosed && (!signs || !seals) {
			codes = append(codes, string(m.Code))
		}
	}
	return codes
}

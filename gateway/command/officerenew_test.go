package command_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/command"
	"gongji/gateway/internal/formats/papers"
)

const officeDay = 24 * time.Hour

// officeTrial is an authority with published members that report to its inbox.
type officeTrial struct {
	*trial

	bus           *kafkabus.Bus
	members       []memberKeys
	kafka         string // The flags that name the brokers.
	renew, status string
}

func newOfficeTrial(t *testing.T, members int) *officeTrial {
	t.Helper()
	o := &officeTrial{trial: newTrial(t)}
	brokers, err := kfake.NewCluster(kfake.NumBrokers(1))
	o.check(err)
	t.Cleanup(brokers.Close)
	o.kafka = " --brokers " + brokers.ListenAddrs()[0]
	o.renew, o.status = "office renew"+asAuthority+o.kafka, "office status --office @office"+o.kafka
	o.bus, err = kafkabus.New(kafkabus.Options{Brokers: brokers.ListenAddrs(), CreateTopics: true})
	o.check(err)
	t.Cleanup(func() { _ = o.bus.Close() })
	var files, codes []string
	for i := range members {
		m := o.newKeys(keyfile.NewMemory(emm.New()), fmt.Sprint(110000+100*i))
		o.writeJSON(m.code, map[string]any{
			"offer": federation.Member{Code: federation.Region(m.code), Name: "某某市医疗保障局", Keys: m.keys},
			"csr":   m.csr, "protocol": federation.ProtocolInbox,
		})
		o.members, files, codes = append(o.members, m), append(files, "@"+m.code), append(codes, m.code)
	}
	o.must("office admit " + strings.Join(files, " ") + " --with all --region " + strings.Join(codes, ",") + asAuthority)
	o.publish("fingerprint of a new member's request: 110000 [0-9a-f-]{35}")
	return o
}

func (o *officeTrial) report(m memberKeys, renewal []byte, vetoes ...string) {
	o.t.Helper()
	o.check(o.bus.Publish(o.t.Context(), federation.OfficeInbox(), m.sign(papers.Report{
		Region: m.code, Made: time.Now().Add(o.ahead), Release: "0.6.0", Effects: 16, Upkeep: true,
		Renewal: renewal, Vetoes: vetoes,
	})))
}

// TestOfficeStatusNamesEveryOldMember: a member without a report counts as old, and no list is shortened.
func TestOfficeStatusNamesEveryOldMember(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 24)
	old := o.members[1]
	o.report(o.members[0], nil)
	o.check(o.bus.Publish(t.Context(), federation.OfficeInbox(), old.sign(papers.Report{
		Region: old.code, Made: time.Now(), Release: "0.5.0", Effects: 15, Upkeep: true, Subjects: true,
	})))
	o.must(o.status, `"0.5.0": 110100`,
		`(?m)warn .*not reported a finished upgrade to 0.6.0.*: 110100, 110200(, \d{6}){20}, 112300$`)
	o.mustRefuse("directory alias 110000 --subject 北京市医疗保障局 --office @office"+onDraft,
		"110100 would reject the directory")

	o.ahead = time.Minute
	for _, m := range o.members {
		o.report(m, nil)
	}
	if said := o.must(o.status, "warn .*the upgrade is not finished"); strings.Contains(said, "upgrade to 0.6.0") {
		t.Error(said)
	}
	o.ahead = 8 * officeDay // An upgrade is permanent, so silence does not make a member old.
	if said := o.must(o.status, "warn .*no recent report"); strings.Contains(said, "upgrade to 0.6.0") {
		t.Error(said)
	}
}

func (m memberKeys) asRenewal() papers.Renewal {
	made := time.Now().Add(m.r.ahead).UTC().Truncate(time.Second)
	return papers.Renewal{Region: m.code, Made: made, Sign: m.keys[0].ID, Seal: m.keys[1].ID, CSR: m.csr}
}

// request reports a request for new keys, and returns them with the request.
func (o *officeTrial) request(m memberKeys) (memberKeys, []byte) {
	next := o.newKeys(m.ring, m.code)
	text := m.sign(next.asRenewal())
	o.report(m, text)
	return next, text
}

func (o *officeTrial) fingerprintOf(request []byte) string {
	paper, err := papers.Read[papers.Renewal](request)
	o.check(err)
	return paper.Fingerprint(emm.New())
}

func (o *officeTrial) published() *federation.Directory {
	d, err := federation.LoadDirectory(emm.New().Sum, o.readFile("office/directory.json"))
	o.check(err)
	return d
}

// listed returns the published signing key, which has no ID if it is missing.
func (o *officeTrial) listed(m memberKeys) federation.Key {
	k, _ := o.published().Key(federation.Region(m.code), m.keys[0].ID)
	return k
}

func (o *officeTrial) renewWithExceptions(patterns ...string) {
	o.t.Helper()
	if said, err := o.want(o.renew, patterns...); !errors.Is(err, command.ErrDoubtful) {
		o.t.Fatal(said)
	}
}

// TestStatusAsksBeforeTheRegionsWarn: an authority that renews only when its status fails has two weeks before
// a region warns, which is 45 days after its request for new keys, or 60 days before the directory expires.
func TestStatusAsksBeforeTheRegionsWarn(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 2)
	next, request := o.request(o.members[0])
	o.ahead = 29 * officeDay
	o.report(o.members[0], request)
	o.must(o.status, "ok +renewal.*110000")
	o.ahead = 31 * officeDay
	o.mustRefuse(o.status, "FAIL +renewal.*has waited 30 days", "gateway office renew")
	o.must(o.renew)
	o.mustRefuse(o.status, "FAIL +renewal.*has waited 30 days") // A draft does not help the region.
	o.publish()
	o.must(o.status)
	if o.listed(next).ID == "" {
		t.Error("the requested key is not listed")
	}

	untilWarning := time.Until(o.published().Expires()) - federation.ExpiryWarning
	o.ahead = untilWarning - 15*officeDay
	o.must(o.status)
	o.ahead = untilWarning - 13*officeDay
	o.mustRefuse(o.status, "FAIL +directory.*version and expiry")
}

// TestRenewalWaitsForVetoes: a renewed key becomes valid only 14 days after its publication, and a veto in that
// time restores the old key.
func TestRenewalWaitsForVetoes(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 2)
	first, second := o.members[0], o.members[1]
	end := o.listed(first).NotAfter
	o.ahead = 100 * officeDay
	vetoed, request := o.request(first)
	o.report(first, request)
	kept, _ := o.request(second)
	o.check(o.bus.Publish(t.Context(), federation.OfficeInbox(), []byte("junk")))
	o.report(memberKeys{r: o.trial, ring: second.ring, code: first.code, keys: second.keys}, nil, vetoed.keys[0].ID)
	o.must(o.status, "read: 3, .*skipped: 2", "wait for the next.*110000, 110100", `"0.6.0": 110000, 110100`)
	o.must(o.renew, "routine renewals.*: 2;")
	o.must(signAs("a"))
	o.must(o.renew)
	o.must(o.status, "1 more of these must sign")
	if said := o.must(signAs("b"), "2 of 2"); strings.Contains(said, "new key") {
		t.Error(said)
	}
	o.ahead += 8 * officeDay
	o.mustRefuse(publishLine, "waited too long")
	o.must(o.renew)
	o.publish("routine renewals.*: 2;")
	if k := o.listed(vetoed); time.Until(k.NotBefore) < o.ahead+papers.VetoPeriod || len(k.Certificate) == 0 ||
		k.NotAfter.Sub(k.NotBefore) != 730*officeDay || !o.listed(first).NotAfter.Equal(k.NotBefore.Add(50*officeDay)) {
		t.Errorf("%+v replaces %+v", k, o.listed(first))
	}

	o.ahead += 5 * officeDay
	o.report(first, nil, vetoed.keys[1].ID)
	o.mustRefuse(o.status, "a veto is waiting")
	o.must(o.renew, "is REVOKED")
	o.mustRefuse(o.status, "in the draft is not published")
	o.publish()
	o.must(o.status)
	if !o.listed(vetoed).Revoked || !o.listed(first).NotAfter.Equal(end) {
		t.Errorf("after the veto: %+v, %+v", o.listed(vetoed), o.listed(first))
	}
	o.ahead += 20 * officeDay
	o.report(first, request)
	o.report(second, nil, kept.keys[0].ID)
	o.renewWithExceptions("vetoed key is still being requested", "vetoed key is already valid")
	if o.publish("EXCEPTION"); o.listed(kept).Revoked {
		t.Error("a veto has revoked a valid key")
	}
}

// TestRenewalExceptions: a doubtful request changes nothing until its fingerprint is typed, and does not delay
// the requests of other members.
func TestRenewalExceptions(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 6)
	m := o.members
	stolen, _ := o.request(m[0])
	o.must(o.renew, "routine renewals.*: 1;")
	own, request := o.request(m[0])
	unsigned := o.newKeys(m[1].ring, m[1].code)
	o.report(m[1], unsigned.sign(unsigned.asRenewal()))
	o.must("directory close-region " + m[2].code + onDraft)
	closed, _ := o.request(m[2])
	copied := o.newKeys(m[3].ring, m[3].code)
	body := copied.asRenewal()
	body.Seal = m[3].keys[1].ID
	o.report(m[3], m[3].sign(body))
	dropped, _ := o.request(m[4])
	o.report(m[4], nil, dropped.keys[0].ID)
	good, _ := o.request(m[4])
	o.renewWithExceptions("two different", "not signed by a valid key", "a closed member", "already has the key")
	o.publish("routine renewals.*: 1;", "two different")
	for i, k := range []memberKeys{stolen, own, unsigned, closed, copied, dropped, good} {
		if isListed := o.listed(k).ID != ""; isListed != (i == 6) {
			t.Errorf("request %d is listed: %t", i, isListed)
		}
	}
	o.mustRefuse(o.renew+" --fingerprint 00", "no stored request")
	_, _ = o.want(o.renew + " --fingerprint " + o.fingerprintOf(request))
	o.publish("not routine.*110000 "+o.fingerprintOf(request), "new key "+own.keys[0].ID)
	if o.listed(own).ID == "" || o.listed(stolen).ID != "" {
		t.Error("the fingerprint has not chosen the request")
	}
	o.ahead = 25 * officeDay
	o.request(m[0])
	o.mustRefuse(o.status, "two different.*110000") // the replaced key is still valid, and asks again
}

// TestRenewalFromFile: the authority is warned of expiring keys, and replaces a revoked key with one command.
func TestRenewalFromFile(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 2)
	first, second := o.members[0], o.members[1]
	revoke := "cert revoke --keys @authority --kek-file @authority.kek --ca @office/authority.pem --list "
	o.must(revoke + "@old.crl --serial 01")
	o.must("directory trust --crl @old.crl" + onDraft)
	o.must("directory revoke 110000 --all" + onDraft)
	o.must(signAs("a"))
	o.must(signAs("b"))
	o.must(publishLine, "no valid key.*110000")
	next := o.newKeys(first.ring, first.code)
	o.write("revoked", string(first.sign(next.asRenewal())))
	o.write("own", string(next.sign(next.asRenewal())))
	typed := asAuthority + " --fingerprint " + o.fingerprintOf(o.readFile("own"))
	o.mustRefuse("office renew @own --fingerprint 00"+asAuthority, "does not have the fingerprint")
	o.mustRefuse("office renew @revoked"+typed, "neither by a valid key")
	o.mustRefuse("office renew @own"+typed, "--not-before 0s")
	o.must("office renew @own --not-before 0s" + typed)
	o.must("office renew @own --not-before 0s" + typed)
	o.publish("not routine", "revocation lists change")
	if !o.listed(next).ValidAt(time.Now()) {
		t.Errorf("%+v", o.listed(next))
	}
	o.must(revoke + "@old.crl --serial 02")
	o.must(revoke + "@office/authority.crl --serial 03")
	o.ahead = 715 * officeDay
	o.request(second)
	o.mustRefuse(o.status, "FAIL +directory.*version and expiry", "FAIL +keys.*110100",
		"not reported a finished upgrade.*110000")
	o.renewWithExceptions("would expire before")
	o.mustRefuse("directory trust --crl @old.crl"+onDraft, "newer revocation list")
	o.publish("expire within 60 days.*110100")
	o.mustRefuse(o.status, "ok +directory.*version and expiry", "ok +directory.*revocation list")
	if n := strings.Count(string(o.readFile("office/audit.jsonl")), `"rejected"`); n != 3 {
		t.Errorf("%d rejections are audited", n)
	}
}

// TestRootsAreReplaced: both holders retire. Members of earlier releases get the old signatures until all
// members report that they follow, and an auditor can use the old or the new roots for all versions.
func TestRootsAreReplaced(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 2)
	for _, who := range []string{"c", "d"} {
		o.must(fmt.Sprintf("office key --keys @%s --kek-file @%[1]s.kek --out @%[1]s.root", who), "fingerprint")
	}
	const oldFlags, newFlags = " --roots @old.yaml", " --roots @office/roots.yaml"
	oldRoots := string(o.readFile("office/roots.yaml"))
	o.write("old.yaml", oldRoots)
	o.write("office/roots.yaml", oldRoots+string(o.readFile("c.root")))
	o.mustRefuse(publishLine, "was edited")
	o.write("office/roots.yaml", oldRoots)
	const roots = "office roots --office @office --remove @a.root"
	o.mustRefuse(roots, "must not sign alone")
	o.mustRefuse(roots+" --add @a.kek", "not a file from")
	o.must(roots+" --add @c.root"+o.typeRoots("c.root"), "ROOT KEYS CHANGE")
	o.must("office roots --office @office --remove @b.root --add @d.root" + o.typeRoots("d.root"))
	o.mustRefuse(signAs("stranger"), "not a root key")
	o.must(signAs("a"), "is retired", "is added", "指纹", "1 more of the current holders")
	o.must(roots + " --add @c.root" + o.typeRoots("c.root"))
	o.must(signAs("b"), "2 more of the future holders")
	o.mustRefuse("directory alias 110000 --add root-keys:999:x"+onDraft, "office roots")
	if said := o.must("directory alias 110000 --add 110101" + onDraft); strings.Contains(said, "root-keys") {
		t.Error(said)
	}
	o.must(signAs("c"), "the added key")
	o.mustRefuse(publishLine, "0 of 2")
	o.must(signAs("d"), "1 of 2", "1 more of these must sign")
	o.must(signAs("c"), "2 of 2", "earlier releases need 2 more")
	o.mustRefuse(publishLine, "not known to follow.*110000, 110100")
	o.must(signAs("a"))
	o.must(signAs("b"))
	o.must(publishLine)
	if strings.Contains(string(o.readFile("office/roots.yaml")), strings.Fields(oldRoots)[5]) {
		t.Error("roots.yaml has a retired key")
	}
	for _, flag := range []string{" --without-old-roots", ""} {
		o.report(o.members[0], nil)
		o.must(o.renew)
		o.must(signAs("c"))
		o.must(signAs("d"))
		o.mustRefuse(publishLine, "not known to follow.*: 110100")
		if flag == "" {
			o.report(o.members[1], nil)
			o.must(o.status)
		}
		o.must(publishLine + flag)
	}
	o.must("directory verify @office/directory.json --roots @old.yaml --previous @office/versions/3.json", "valid")
	o.write("empty", "")
	for flags, versions := range map[string]string{oldFlags: "1 4", newFlags: "1 2 4"} {
		for v := range strings.FieldsSeq(versions) {
			flags += " --directory @office/versions/" + v + ".json"
		}
		if said, _ := o.want("evidence verify @empty" + flags); strings.Contains(said, "cannot use the directory") {
			t.Error(said)
		}
	}
	o.mustRefuse("evidence verify @empty --directory @office/versions/1.json"+newFlags, "cannot use the directory")

	o.invite("350100") // it follows, although it has not reported yet
	admit := o.newKeys(keyfile.NewMemory(emm.New()), "350100").writeRequest("350100.invite")
	for _, line := range []string{admit + " --offline", o.renew} {
		o.must(line)
		o.must(signAs("c"))
		o.must(signAs("d"))
		o.must(publishLine)
	}
}

// TestFloodOfRequestsHidesNothing: a thief fills the member's room for requests and vetoes all but one of them.
// That one is still an exception, although the member's own request could not be stored.
func TestFloodOfRequestsHidesNothing(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 1)
	m := o.members[0]
	o.request(m)
	for range 7 {
		next, _ := o.request(m)
		o.report(m, nil, next.keys[0].ID)
	}
	o.request(m)
	o.renewWithExceptions("two different")
}

// TestVetoDoesNotMakeRoomForAThief: a thief vetoes the member's request, so that only the thief's is left. The
// date of the veto is the thief's choice.
func TestVetoDoesNotMakeRoomForAThief(t *testing.T) {
	t.Parallel()
	for _, postdated := range []time.Duration{0, 20 * time.Hour} {
		o := newOfficeTrial(t, 1)
		m := o.members[0]
		own, request := o.request(m)
		o.ahead = postdated
		o.report(m, nil, own.keys[0].ID)
		o.ahead = time.Hour
		thief, _ := o.request(m)
		o.report(m, request)
		_, _ = o.want(o.renew)
		if o.publish(); o.listed(thief).ID != "" {
			t.Errorf("the thief's key is listed after a veto that is postdated by %v", postdated)
		}
	}
}

// TestRereadInboxContestsNoVeto: Kafka has lost the end of the inbox, so the authority reads it from its start.
// A request that the member has vetoed itself was not sent again.
func TestRereadInboxContestsNoVeto(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 1)
	m := o.members[0]
	vetoed, _ := o.request(m)
	o.ahead = time.Hour
	o.report(m, nil, vetoed.keys[0].ID)
	o.must(o.renew)
	var store map[string]json.RawMessage
	o.check(json.Unmarshal(o.readFile("office/reports.json"), &store))
	store["offset"] = []byte("100")
	o.writeJSON("office/reports.json", store)
	next, _ := o.request(m)
	o.must(o.renew)
	if o.publish(); o.listed(next).ID == "" {
		t.Error("the member's next request is not listed")
	}
}

// TestRevocationExposesItsRenewal: revoking a stolen key also voids the veto that the region has signed with it.
// The keys that the thief has requested must not become valid unnoticed.
func TestRevocationExposesItsRenewal(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 1)
	m := o.members[0]
	thief, _ := o.request(m)
	o.must(o.renew)
	o.publish()
	o.report(m, nil, thief.keys[0].ID)
	o.must("directory revoke 110000 --key " + m.keys[0].ID + onDraft)
	o.publish("a revoked key has requested.*" + thief.keys[0].ID)
	o.mustRefuse(o.status, "a revoked key has requested")
	o.must("directory revoke 110000 --key " + thief.keys[0].ID + onDraft)
	o.renewWithExceptions("a revoked key has requested.*" + thief.keys[1].ID)
	o.must("directory revoke 110000 --key " + thief.keys[1].ID + onDraft)
	o.must(o.renew)
}

// TestAdmissionWithoutLogins: on a broker without logins, --make creates the inbox, and the reply has no login.
func TestAdmissionWithoutLogins(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 1)
	o.invite("350100")
	_, flags, _ := strings.Cut(o.renew, asAuthority)
	admit := o.newKeys(keyfile.NewMemory(emm.New()), "350100").writeRequest("350100.invite")
	o.must(admit+flags+" --make --replicas 1", "350100: Kafka is ready")
	o.publish("new member's request: 350100 " + strings.ToLower(admit[strings.LastIndex(admit, " ")+1:]))
	o.must("office needs --office @office --make --replicas 1" + flags)
	bus, err := kafkabus.New(kafkabus.Options{Brokers: strings.Fields(flags)[1:]})
	o.check(err)
	defer func() { _ = bus.Close() }()
	o.check(bus.Ready(t.Context(), []federation.Lane{federation.Inbox("350100"), federation.OfficeInbox()}))
	if strings.Contains(string(o.readFile("office/350100.reply")), `"password"`) {
		t.Error("the reply has a login")
	}
}

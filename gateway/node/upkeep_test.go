//go:build integration && !race

package node_test

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// upkeptRegion has three nodes with their own key folders, a backup target and a clock that can be moved.
type upkeptRegion struct {
	t            *testing.T
	f            *testbed
	nodes        []*testNode
	clock        movableClock
	one, two     *member
	recovery     map[string]crypto.Private // by officer
	safe, target string
}

func startUpkeptRegion(t *testing.T) *upkeptRegion {
	t.Helper()
	f := newTestbedWith(t, regiontest.Config{Absent: []federation.Region{shanghai}, Directory: func(
		d *federation.DirectoryData,
	) {
		for i := range d.Members[0].Keys { // too young for the yearly renewal, whatever today's date is
			d.Members[0].Keys[i].NotBefore = d.Issued
		}
	}})
	r := &upkeptRegion{
		t: t, f: f, nodes: f.newNodes(shanghai, 3, newInsured(shanghai, 1, "郑一", "100.00")),
		recovery: map[string]crypto.Private{}, target: filepath.Join(f.dir, "backup"),
	}
	r.safe = r.makeSafe()
	for _, p := range r.nodes {
		p.ownKeys()
		p.deps.Clock, p.deps.ConfirmedClock, p.deps.Settled = r.clock.now, r.clock.now, time.Nanosecond
		p.cfg.Backup.Target, p.deps.Tuning.TrailingLogs, p.deps.Tuning.ClockJumps = r.target, 10_000, true
		p.cfg.APITLS.ClientCAFile = filepath.Join(r.safe, "authority", "platforms-ca.crt")
		p.deps.ConfigFile = filepath.Join(f.dir, p.cfg.NodeID+".yaml")
		f.require(os.WriteFile(p.deps.ConfigFile, append([]byte("# mine\n"), must(p.cfg.EncodeChanges())...), 0o600))
	}
	staff := f.startWithStaff(r.nodes)
	r.one, r.two = staff["officer.one"], staff["officer.two"]
	return r
}

func (r *upkeptRegion) makeSafe() string {
	safe := r.t.TempDir()
	r.f.require(os.Mkdir(filepath.Join(safe, "authority"), 0o700))
	for _, name := range []string{"ca", "platforms-ca"} {
		root, path := must(tlsca.NewRoot(name, time.Now())), filepath.Join(safe, "authority", name)
		r.f.require(os.WriteFile(path+".crt", root.Certificate, 0o600), os.WriteFile(path+".key", root.Key, 0o600))
	}
	return safe
}

const safeWords = "words in an envelope"

// upkeep returns the arguments of gateway region upkeep, with the safe's passphrase.
func (r *upkeptRegion) upkeep(safe string, flags ...string) []string {
	phrase := filepath.Join(r.t.TempDir(), "phrase")
	r.f.require(os.WriteFile(phrase, []byte(safeWords), 0o600))
	return append([]string{"region", "upkeep", safe, "--safe-passphrase-file", phrase}, flags...)
}

// writeCard gives an officer a new recovery key, which the signer signs.
func (r *upkeptRegion) writeCard(who, signer *member) string {
	key, path := must(emm.New().Generate()), filepath.Join(r.t.TempDir(), "card")
	r.recovery[who.name] = key
	r.f.writeJSON(path, operator.Card{Registration: who.card, Recovery: &operator.RecoveryKey{
		Public: key.Public(), Signature: must(signer.key.Sign(operator.RecoveryMessage(who.name, key.Public()))),
	}})
	return path
}

// run runs a command as the first officer, and repeats it while the region has no leader.
func (r *upkeptRegion) run(want error, text string, args ...string) string {
	r.t.Helper()
	server, session := httptest.NewServer(r.nodes[0].node.Admin()), filepath.Join(r.f.dir, "session")
	defer server.Close()
	r.f.require(os.WriteFile(session, []byte(r.one.token), 0o600))
	var out strings.Builder
	var err error
	until(r.t, "there is a leader", func() bool {
		out.Reset()
		err = (&command.Program{Stdout: &out, Stderr: &out}).Run(r.t.Context(),
			append(slices.Clone(args), "--admin", server.URL, "--session", session))
		return !strings.Contains(out.String(), "no_leader")
	})
	if err != nil {
		out.WriteString(err.Error())
	}
	if !errors.Is(err, want) || !strings.Contains(out.String(), text) {
		r.t.Fatalf("%q: want %v and %q in:\n%s", args, want, text, &out)
	}
	return out.String()
}

// byOfficers runs a command of two officers, and returns its approval request.
func (r *upkeptRegion) byOfficers(args ...string) []byte {
	r.t.Helper()
	act := approvalPattern.FindStringSubmatch(r.run(command.ErrWaits, "", args...))
	if done := r.nodes[0].approve(r.two, act[1], act[2]); done.Status >= http.StatusBadRequest {
		r.t.Fatalf("%q: %+v", args, done)
	}
	return r.nodes[0].want(r.two, http.MethodGet, "/admin/v1/acts/"+act[1], "", http.StatusOK)
}

// catchUp retries until the leader and the other nodes have done their work.
func (r *upkeptRegion) catchUp(nodes ...*testNode) *testNode {
	r.t.Helper()
	var leader *testNode
	until(r.t, "the nodes have caught up", func() bool {
		leader = nil
		for _, p := range nodes {
			leads, err := p.node.CatchUp(r.t.Context())
			if err != nil {
				r.t.Log(err)
				return false
			}
			if leads {
				leader = p
			}
		}
		return leader != nil
	})
	return leader
}

func (r *upkeptRegion) advance(days int) {
	r.clock.by.Add(int64(days) * int64(24*time.Hour))
	r.catchUp(r.nodes...)
	r.nodes[0].logIn(r.one)
	r.nodes[0].logIn(r.two)
}

func (r *upkeptRegion) readState() (ledger.KeysRecord, *access.UpkeepRecord) {
	var keys ledger.KeysRecord
	var u *access.UpkeepRecord
	until(r.t, "the state can be read", func() bool {
		return r.nodes[0].node.Log().Read(r.t.Context(), func(state consensus.Reader) error {
			v := ledger.View{View: access.View{State: state}}
			keys, u = must(v.Keys()), must(v.Upkeep())
			return nil
		}) == nil
	})
	return keys, u
}

// awaitFinding waits until a node has a finding with a text, or with !want until none has.
func (r *upkeptRegion) awaitFinding(want bool, text string, nodes ...*testNode) {
	r.t.Helper()
	until(r.t, "the findings change about "+text, func() bool {
		return want == slices.ContainsFunc(nodes, func(p *testNode) bool {
			var s admin.Status
			r.f.require(json.Unmarshal(p.want(r.one, http.MethodGet, "/admin/v1/status?core=ask", "", http.StatusOK), &s))
			return strings.Contains(string(must(json.Marshal(s.Findings))), text)
		})
	})
}

// openKit opens the only kit with the offline key and an officer's. It returns the file, its holders and its keys.
func (r *upkeptRegion) openKit(officer string) (string, []string, []string) {
	r.t.Helper()
	files := must(filepath.Glob(filepath.Join(r.target, "kits", "*")))
	if len(files) != 1 {
		r.t.Fatalf("the target has the kits %q", files)
	}
	var l kit.Locked
	r.f.require(json.Unmarshal(must(os.ReadFile(files[0])), &l))
	suite, shares := emm.New(), map[int][]byte{}
	kek := must(keyfile.PassphraseKEK([]byte(safeWords), keyfile.DefaultCost()))
	text := must(kek.Decrypt(suite, must(os.ReadFile(filepath.Join(r.safe, "recovery.key")))))
	offline := must(hex.DecodeString(strings.TrimSpace(string(text))))
	for _, key := range []crypto.Private{must(suite.Private(offline)), r.recovery[officer]} {
		i := l.FindHolder(key.Public())
		shares[i] = must(key.Unwrap(l.Holders[i].Wrapped))
	}
	packed := must(l.Unlock(suite, shares))
	inside := must(keyfile.ReadBackup(suite, must(keyfile.RawKEK(packed.Keys.Secret)), packed.Keys.Copied)).Keys
	if !slices.Equal(inside, l.KeyIDs) || packed.Files[kit.ConfigFile] == nil {
		r.t.Fatalf("the kit names %q, and has %q", l.KeyIDs, inside)
	}
	var holders []string
	for _, h := range l.Holders {
		holders = append(holders, h.Name)
	}
	return files[0], holders, inside
}

// wantEverywhere checks that every node and the kit have some keys.
func (r *upkeptRegion) wantEverywhere(ids ...string) {
	r.t.Helper()
	_, _, inside := r.openKit(r.one.name)
	for _, id := range ids {
		if !slices.Contains(inside, id) || slices.ContainsFunc(r.nodes, func(p *testNode) bool { return !p.hasKey(id) }) {
			r.t.Fatalf("a node or the kit lacks %s", id)
		}
	}
}

// lastReport returns the newest report, which a listed key must have signed.
func (r *upkeptRegion) lastReport() papers.Paper[papers.Report] {
	r.t.Helper()
	records, _, err := r.f.bus.Fetch(r.t.Context(), federation.OfficeInbox(), 0)
	if err != nil || len(records) == 0 {
		r.t.Fatalf("no report: %v", err)
	}
	report := must(papers.Read[papers.Report](records[len(records)-1].Value))
	key, _ := r.f.keys.Directory.Key(shanghai, report.KeyID)
	r.f.require(report.Verify(emm.New(), key.Public))
	return report
}

// publish changes the region's listed keys.
func (r *upkeptRegion) publish(change func(keys []federation.Key) []federation.Key) {
	r.t.Helper()
	data, digest := &r.f.keys.Data, r.f.keys.Directory.Digest()
	data.Version, data.Previous = data.Version+1, hex.EncodeToString(digest[:])
	data.Members = slices.Clone(data.Members)
	data.Members[0].Keys = change(slices.Clone(data.Members[0].Keys))
	slices.SortFunc(data.Members[0].Keys, func(a, b federation.Key) int { return strings.Compare(a.ID, b.ID) })
	signed := must(federation.SignDirectory(*data, r.f.keys.Root.Sign))
	r.f.keys.Directory = must(federation.ReadDirectory(r.f.keys.Root, r.f.keys.Roots, signed, nil))
	id, sum := r.nodes[0].propose(r.one, "/admin/v1/directory", string(signed))
	r.nodes[0].approve(r.two, id, sum)
	r.catchUp(r.nodes...)
}

func (r *upkeptRegion) newListed(id string, use federation.KeyUse, public []byte, days int) federation.Key {
	from := r.clock.now().UTC().Truncate(time.Second).AddDate(0, 0, days)
	return federation.Key{ID: id, Use: use, Public: public, NotBefore: from, NotAfter: from.AddDate(0, 0, 730)}
}

// TestUpkeep follows one region from its opt-in, without a restart, through all of its routine work.
func TestUpkeep(t *testing.T) {
	t.Parallel()
	r := startUpkeptRegion(t)
	for _, step := range []func(){
		r.optIn, r.encryptSafe, r.keepKit, r.rotateOnSchedule, r.holdBackRotation, r.destroyOldKey,
		r.failVerification, r.renewAfterTheft, r.vetoThiefsKey, r.replaceOfficer, r.renewOnSchedule,
		r.noticeForgedVeto, r.removeNode,
	} {
		step()
	}
}

func (r *upkeptRegion) optIn() {
	if r.catchUp(r.nodes...); r.lastReport().Body.Upkeep {
		r.t.Error("a region without upkeep reports that it has one")
	}
	r.run(command.ErrRefused, "gateway region upkeep", "keys", "renew", "--reason", "early")
	forged, first := r.writeCard(r.two, r.one), r.writeCard(r.one, r.one)
	cards := first + "," + r.writeCard(r.two, r.two)
	r.run(command.ErrRefused, "is not signed by an active", r.upkeep(r.safe, "--officers", first+","+forged)...)
	r.run(command.ErrRefused, "different security officers", r.upkeep(r.safe, "--officers", first+","+first)...)
	r.run(command.ErrRefused, "The CAs do not match", r.upkeep(r.makeSafe(), "--officers", cards)...)
	r.run(command.ErrRefused, "--outside-ca", r.upkeep(r.t.TempDir(), "--officers", cards)...)

	r.byOfficers(r.upkeep(r.safe, "--officers", cards, "--outside-ca")...)
	if _, u := r.readState(); len(u.Issuer.Sealed) > 0 {
		r.t.Error("a region with an outside CA has an online CA")
	}
	act := r.byOfficers(r.upkeep(r.safe)...)
	issuer := r.openIssuer()
	secret := bytes.Split(issuer.Nodes.Key, []byte("\n"))[1]
	if bytes.Contains(append(r.f.log.bytes(), act...), secret) || issuer.Nodes.IsRoot() {
		r.t.Errorf("the online CA is the root, or its key has leaked: %s", act)
	}
	if r.catchUp(r.nodes...); !r.lastReport().Body.Upkeep {
		r.t.Error("the region does not report its upkeep")
	}
	r.awaitFinding(false, "upkeep is off", r.nodes...)
}

// encryptSafe begins with the state of release 0.6.0 after an upkeep without a passphrase.
func (r *upkeptRegion) encryptSafe() {
	const problem = "not known to be encrypted"
	_, before := r.readState()
	order := must(json.Marshal(admin.UpkeepOrder{Offline: before.Recovery[0].Public}))
	id, digest := r.nodes[0].propose(r.one, admin.UpkeepPath, string(order))
	r.nodes[0].approve(r.two, id, digest)
	r.awaitFinding(true, problem, r.nodes...)
	r.run(command.ErrUsage, "--safe-passphrase-file", "region", "upkeep", r.safe)
	act := r.byOfficers(r.upkeep(r.safe)...)
	r.awaitFinding(false, problem, r.nodes...)
	if _, after := r.readState(); !bytes.Equal(before.Recovery[0].Public, after.Recovery[0].Public) ||
		!bytes.Contains(act, []byte("safe is encrypted")) {
		r.t.Errorf("the recovery key has changed, or the approver does not see the encryption: %s", act)
	}
	r.awaitFinding(false, "upkeep", r.nodes...)
}

func (r *upkeptRegion) openRing() *keyfile.Ring {
	c := r.nodes[0].cfg.Keys
	ring := must(keyfile.Open(c.Dir, must(keyfile.ReadKEK(c.KEKFile)), emm.New()))
	r.f.require(ring.Close())
	return ring
}

func (r *upkeptRegion) openIssuer() tlsca.Issuer {
	keys, u := r.readState()
	return must(tlsca.OpenIssuer(r.openRing(), keys.Data, u.Issuer.Sealed))
}

// keepKit: a new leader trusts an intact kit, and replaces one that is corrupted or missing.
func (r *upkeptRegion) keepKit() {
	before, _, _ := r.openKit(r.two.name)
	old := r.catchUp(r.nodes...)
	until(r.t, "another node leads", func() bool {
		old.node.Log().HandOver(r.t.Context())
		return r.catchUp(r.nodes...) != old
	})
	if after, _, _ := r.openKit(r.two.name); after != before {
		r.t.Errorf("a new leader has replaced %s", before)
	}
	r.f.require(os.WriteFile(before, bytes.Replace(must(os.ReadFile(before)), []byte(`["data-`), []byte(`["dada-`), 1), 0))
	r.catchUp(r.nodes...)
	repaired, _, _ := r.openKit(r.two.name)
	r.f.require(os.Remove(repaired))
	r.catchUp(r.nodes...)
	r.openKit(r.two.name)
}

func (r *upkeptRegion) rotateOnSchedule() {
	before, _ := r.readState()
	until(r.t, "there is a backup to verify", func() bool {
		return len(must(filepath.Glob(filepath.Join(r.target, "encrypted/snapshots/*.json")))) > 0
	})
	r.advance(32)
	keys, u := r.readState()
	if keys.Data == before.Data || !keys.Resealed || keys.Rotation.Number != 1 || u.Renewal.Number != 0 {
		r.t.Fatalf("after a month: %+v, %+v", keys, u.Renewal)
	}
	r.wantEverywhere(before.Data, keys.Data)
	r.openIssuer()
	if u.Verification.Passed.IsZero() {
		r.t.Errorf("the backup was not verified: %+v", u.Verification)
	}
	until(r.t, "a checkpoint is stored", func() bool {
		files := must(filepath.Glob(filepath.Join(r.target, "checkpoints", "*.json")))
		return len(files) > 0 && must(archive.DecodeCheckpoint(must(os.ReadFile(files[0])))).Number > 0
	})
	readable := regexp.MustCompile(`^\{"checkpoint":\{"region":"\d{6}","number":\d+,"digest":"[0-9a-f]{64}",` +
		`"at":"[^"]+","key_id":"[\w-]+","signature":"[^"]+"\}\}\n$`)
	for name, text := range readFiles(filepath.Join(r.target, "checkpoints")) {
		if strings.HasSuffix(name, ".json") && !readable.Match(text) { // It is not encrypted, so it must tell no more.
			r.t.Errorf("the checkpoint %s is %s", name, text)
		}
	}
	for _, event := range []string{`"keys_sent"`, `"kit_stored"`, `"keys_verified"`, `"backup_verified"`} {
		if !bytes.Contains(r.f.log.bytes(), []byte(event)) {
			r.t.Errorf("%s was not audited", event)
		}
	}
}

// holdBackRotation: a key that all nodes have does not become active while the kit cannot be written.
func (r *upkeptRegion) holdBackRotation() {
	kits := filepath.Join(r.target, "kits")
	r.f.require(os.Rename(kits, kits+".away"), os.WriteFile(kits, nil, 0o600))
	r.run(nil, "", "keys", "rotation", "start", "evidence")
	until(r.t, "all nodes have the key", func() bool {
		keys, _ := r.readState()
		return len(keys.Rotation.Confirmed) == len(r.nodes)
	})
	r.awaitFinding(true, "missing or outdated", r.nodes...)
	for _, p := range r.nodes { // A wait is timed from the first attempt, which must precede the jump of the clock.
		_, _ = p.node.CatchUp(r.t.Context())
	}
	r.clock.by.Add(int64(6 * time.Minute))
	r.awaitFinding(true, "the backup target does not have the key", r.nodes...)
	if keys, _ := r.readState(); keys.Rotation.Stage != ledger.RotationPreparing {
		r.t.Fatalf("a key without a backup is active: %+v", keys)
	}
	r.f.require(os.Remove(kits))
	r.catchUp(r.nodes...)
	keys, _ := r.readState()
	r.wantEverywhere(keys.Rotation.New, keys.Evidence)
	r.awaitFinding(false, "upkeep", r.nodes...)
}

// destroyOldKey: a node that was down does not bring a destroyed key back, and the kit loses it.
func (r *upkeptRegion) destroyOldKey() {
	keys, _ := r.readState()
	id, late := keys.Rotation.Old, r.nodes[2]
	late.stop()
	act, digest := r.nodes[0].propose(r.one, "/admin/v1/keyring/"+id+"/destroy", `{"id":"`+id+`","reason":"old"}`)
	r.nodes[0].approve(r.two, act, digest)
	startAll(r.t, late)
	until(r.t, "the key is destroyed", func() bool {
		return !slices.ContainsFunc(r.nodes, func(p *testNode) bool { return p.hasKey(id) })
	})
	r.catchUp(r.nodes...)
	if _, _, inside := r.openKit(r.one.name); slices.Contains(inside, id) ||
		bytes.Contains(r.f.log.bytes(), []byte("key_came_back")) {
		r.t.Errorf("%s has survived", id)
	}
}

func (r *upkeptRegion) failVerification() {
	manifest := filepath.Join(r.target, "encrypted/snapshots/g9999999999999999-i0000000000000001-00000000001AAAA.json")
	r.f.require(os.WriteFile(manifest, []byte("corrupted"), 0o600))
	r.advance(8)
	r.awaitFinding(true, "the backup failed its verification", r.nodes[0])
	r.f.require(os.Remove(manifest))
	r.advance(1)
	r.awaitFinding(false, "verification", r.nodes...)
}

// renewAfterTheft: keys are requested only when every voter has them, and are not used before they are valid.
func (r *upkeptRegion) renewAfterTheft() {
	old, file := r.lastReport().KeyID, filepath.Join(r.f.dir, "renewal.json")
	r.run(command.ErrRefused, "no renewal is waiting", "keys", "renew", "--out", file)
	r.nodes[2].stop()
	r.byOfficers("keys", "renew", "--reason", "theft")
	r.catchUp(r.nodes[:2]...)
	if _, u := r.readState(); u.Renewal.Sign == "" || len(u.Renewal.Request) > 0 {
		r.t.Fatalf("while a voter is down: %+v", u.Renewal)
	}
	startAll(r.t, r.nodes[2])
	r.catchUp(r.nodes...)
	out := r.run(nil, "officer.one, officer.two", "keys", "renew", "--out", file)
	paper, report := must(papers.Read[papers.Renewal](must(os.ReadFile(file)))), r.lastReport()
	fingerprint := paper.Fingerprint(emm.New())
	if paper.KeyID != old || report.KeyID != old || !strings.Contains(out, fingerprint) ||
		must(papers.Read[papers.Renewal](report.Body.Renewal)).Fingerprint(emm.New()) != fingerprint {
		r.t.Fatalf("%s\n%+v\n%+v", out, paper, report)
	}
	r.wantEverywhere(paper.Body.Sign, paper.Body.Seal)

	r.publish(func(keys []federation.Key) []federation.Key {
		for i := range keys {
			keys[i].Revoked = true
		}
		return keys
	})
	r.run(nil, fingerprint, "keys", "renew", "--out", file)
	paper, request := must(papers.Read[papers.Renewal](must(os.ReadFile(file)))), r.readRequest(paper.Body.CSR)
	r.f.require(paper.Verify(emm.New(), request[0]))
	r.publish(func(keys []federation.Key) []federation.Key {
		return append(keys, r.newListed(paper.Body.Sign, federation.UseSign, request[0], 0),
			r.newListed(paper.Body.Seal, federation.UseSeal, request[1], 0))
	})
	if report = r.lastReport(); report.KeyID != paper.Body.Sign || report.Body.Renewal != nil {
		r.t.Errorf("after the keys are listed: %+v", report)
	}
}

// readRequest returns the signing key and the encryption key of a certificate request.
func (r *upkeptRegion) readRequest(csr []byte) [2]crypto.Public {
	request := must(cert.ParseRequest(emm.New(), csr))
	return [2]crypto.Public{request.Public, request.Seal}
}

func (r *upkeptRegion) vetoThiefsKey() {
	const id = "sign-thief"
	r.publish(func(keys []federation.Key) []federation.Key {
		return append(keys, r.newListed(id, federation.UseSign, must(emm.New().Generate()).Public(), 14))
	})
	r.awaitFinding(true, "did not request", r.nodes[0])
	if !bytes.Contains(r.f.log.bytes(), []byte(`"key_unrequested"`)) {
		r.t.Error("the key was not audited")
	}
	r.run(command.ErrRefused, "has no key", "keys", "veto", "sign-typo")
	c := r.nodes[0].cfg.Keys
	ring := must(keyfile.Open(c.Dir, must(keyfile.ReadKEK(c.KEKFile)), emm.New()))
	older := must(ring.Generate(crypto.UseSign))
	overlapping := r.newListed(older, federation.UseSign, must(ring.Public(older)), -729)
	r.f.require(ring.Close())
	r.nodes[0].want(r.one, http.MethodGet, "/admin/v1/keyring/nodes", "", http.StatusOK) // it reads its ring again
	r.publish(func(keys []federation.Key) []federation.Key { return append(keys, overlapping) })
	r.run(command.ErrRefused, "is already valid", "keys", "veto", r.lastReport().KeyID)
	r.run(nil, "Call the federation authority", "keys", "veto", id)
	if r.catchUp(r.nodes...); !slices.Equal(r.lastReport().Body.Vetoes, []string{id}) {
		r.t.Errorf("the report is %+v", r.lastReport())
	}
	r.awaitFinding(true, "vetoed keys are not revoked", r.nodes[0])
	r.publish(func(keys []federation.Key) []federation.Key {
		keys[slices.IndexFunc(keys, func(k federation.Key) bool { return k.ID == id })].Revoked = true
		return keys
	})
	r.awaitFinding(false, "upkeep", r.nodes...)
}

func (r *upkeptRegion) replaceOfficer() {
	three := newMember(r.t, "officer.three")
	add := []string{"operators", "add", "--role", "security_officer"}
	r.run(command.ErrRefused, "not signed by this operator", append(add, r.writeCard(three, r.one))...)
	r.byOfficers(append(add, r.writeCard(three, three))...)
	r.run(nil, "", "operators", "remove", r.two.name)
	r.catchUp(r.nodes...)
	if _, holders, _ := r.openKit(three.name); !slices.Equal(holders, []string{"", r.one.name, three.name}) {
		r.t.Errorf("the kit is for %q", holders)
	}
	r.two = three
}

// renewOnSchedule: the yearly day starts a renewal, and a veto withdraws it.
func (r *upkeptRegion) renewOnSchedule() {
	r.advance(460)
	renewal := must(papers.Read[papers.Renewal](r.lastReport().Body.Renewal)).Body
	r.wantEverywhere(renewal.Sign, renewal.Seal)
	r.run(nil, renewal.Sign, "keys", "veto", renewal.Seal)
	r.catchUp(r.nodes...)
	if report := r.lastReport().Body; report.Renewal != nil || len(report.Vetoes) != 2 || renewal.Officers != nil {
		r.t.Errorf("after a veto of %+v: %+v", renewal, report)
	}
}

// noticeForgedVeto: the authority revokes the renewed keys, because a thief has vetoed them with the current key.
func (r *upkeptRegion) noticeForgedVeto() {
	r.advance(2)
	renewal := must(papers.Read[papers.Renewal](r.lastReport().Body.Renewal)).Body
	r.publish(func(keys []federation.Key) []federation.Key {
		key := r.newListed(renewal.Sign, federation.UseSign, r.readRequest(renewal.CSR)[0], 14)
		key.Revoked = true
		return append(keys, key)
	})
	r.advance(2) // the next renewal must not hide it
	r.awaitFinding(true, "did not veto", r.nodes[0])
	r.run(nil, "", "keys", "veto", renewal.Sign)
	r.awaitFinding(false, "did not veto", r.nodes...)
}

func (r *upkeptRegion) removeNode() {
	gone := r.nodes[2]
	gone.stop()
	r.catchUp(r.nodes[:2]...)
	r.byOfficers("members", "remove", gone.cfg.NodeID)
	if out := r.run(nil, "done", "members", "list", "--wait"); strings.Contains(out, "peers:") {
		r.t.Errorf("the command asks for an edit that the upkeep makes:\n%s", out)
	}
	for _, p := range r.nodes[:2] {
		until(r.t, p.cfg.NodeID+" has corrected its peers", func() bool {
			text := string(must(os.ReadFile(p.deps.ConfigFile)))
			return strings.HasPrefix(text, "# mine\n") && !strings.Contains(text, gone.cfg.NodeID) &&
				!bytes.Contains(p.askAPI("/readyz"), []byte("different members"))
		})
	}
	r.run(nil, "", "operators", "lock", r.two.name)
	r.awaitFinding(true, "fewer than three recovery keys", r.nodes[0])
}

// TestRestoreNamesMissingKeys: a key backup from before a rotation does not pass, even if only the log after the
// snapshot has the rotation. Without any keys, the backup stays locked.
func TestRestoreNamesMissingKeys(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	p := f.newNodes(shanghai, 1, newInsured(shanghai, 1, "郑一", "100.00"))[0]
	p.cfg.Backup.Target, p.deps.Tuning.TrailingLogs = filepath.Join(f.dir, "backup"), 10_000
	p.ownKeys()
	old := p.cfg.Keys
	p.deps.Ring = f.keys.Regions[shanghai].Ring
	startAll(t, p)
	awaitShipped(t, []*testNode{p})
	d := &backupDrill{testNode: p, t: t}
	verify := []string{"backup", "verify", "--config", d.saveConfig()}
	f.require(os.Rename(old.KEKFile, old.KEKFile+".away"))
	d.run(backup.ErrLocked, verify...)
	f.require(os.Rename(old.KEKFile+".away", old.KEKFile))
	if out := d.run(nil, verify...); strings.Contains(out, "warning") {
		t.Error(out)
	}

	var keys admin.KeysAtRest
	until(t, "the rotation starts", func() bool {
		return p.postAdmin("/admin/v1/keys/rotate", `{"use":"data","operator":"li"}`) == http.StatusOK
	})
	until(t, "the rotation has ended", func() bool {
		_, body := p.askAdmin(http.MethodGet, "/admin/v1/keys/rotation")
		return json.Unmarshal(body, &keys) == nil && keys.Rotation != nil && keys.Rotation.Stage == "done"
	})
	until(t, "the old key is purged", func() bool { return bytes.Contains(f.log.bytes(), []byte(`"rotation_forgotten"`)) })
	awaitShipped(t, []*testNode{p})
	if bytes.Contains(f.log.bytes(), []byte("truncated before it was backed up")) {
		t.Error("the purge has left a gap in the backup")
	}
	p.stop()
	f.require(os.RemoveAll(p.cfg.DataDir))
	for _, args := range [][]string{verify, {"restore", "--config", d.saveConfig()}} {
		var out strings.Builder
		err := (&command.Program{Stdout: &out, Stderr: &out}).Run(t.Context(), args)
		if !errors.Is(err, command.ErrRefused) || !strings.Contains(err.Error(), keys.Rotation.New) {
			t.Errorf("%q: %v\n%s", args, err, &out)
		}
	}
}

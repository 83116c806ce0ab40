package setupcmd

// This file has gateway region create, which prepares a new region on its first node. Package setup describes the
// steps.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command/internal/authority"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/command/internal/operate"
	"gongji/gateway/config"
	"gongji/gateway/core"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/support/textfile"
)

// Files that the setup adds to a node's folder.
const (
	operatorsName     = "operators.json"
	setupName         = "setup.json"
	peopleName        = "people.json"
	kafkaCAName       = "kafka-ca.pem"
	kafkaPasswordName = "kafka-password" //nolint:gosec // the name of a file
)

// nodeFolder names the folder of the node on this machine.
type nodeFolder struct {
	Dir string `default:"." placeholder:"DIR" help:"This node's folder, for its keys and its configuration."`
}

func (n nodeFolder) folder() setup.Folder { return setup.Folder(n.Dir) }

// newNode is nodeFolder for the commands that begin a node's setup.
type newNode struct {
	nodeFolder
	nodeModule

	KEK string `name:"kek-file" type:"path" placeholder:"FILE" help:"This node's KEK, on other storage. Default: new."`
}

// begin returns the node's state, with new keys if it has none. The caller stores it.
func (n newNode) begin(p *cli.Program, id string, isNewRegion bool) (setup.State, error) {
	state, err := n.folder().Begin(emm.New(), id)
	if err == nil {
		err = n.chooseModule(p, &state, isNewRegion)
	}
	if err != nil || n.KEK == "" || n.KEK == state.KEK {
		return state, err
	}
	if n.folder().Has(kit.KeysFolder) {
		return state, cli.RefuseWith("the keys in %s already have another key-encryption key: omit --kek-file",
			"%s 中的密钥已使用另一把密钥加密密钥：请去掉 --kek-file", n.Dir)
	}
	_, err = keyfile.ReadKEK(n.KEK)
	state.KEK = n.KEK
	return state, err
}

type regionCreate struct {
	File string `arg:"" help:"The region's description, region.yaml."`
	newNode
}

// newRegion is one run of gateway region create.
type newRegion struct {
	*regionFile

	p          *cli.Program
	folder     setup.Folder
	paper      []byte // the invitation as it was signed
	invitation papers.Invitation
	bank       federation.BankAccount
	conf       config.Config
	content    setup.Content
	draft      setup.Draft
	offline    *safe
}

// Run checks everything before it generates a key. A second run keeps all keys, and prints new tokens.
func (c *regionCreate) Run(ctx context.Context, p *cli.Program) error {
	before, err := c.folder().ReadFounding(emm.New())
	if err != nil {
		return err
	}
	r := &newRegion{p: p, folder: c.folder(), draft: setup.Draft{Files: folderContent{}}}
	old := cmp.Or(before.Draft, &setup.Draft{})
	if c.folder().Has(nodecmd.ConfigName) || before.Token != "" || old.Locked != nil {
		return refuseOccupied(c.Dir)
	}
	if r.regionFile, err = readRegionFile(c.File); err != nil {
		return err
	}
	if err = r.readInputs(ctx, old); err != nil {
		return err
	}
	if err = r.checkSystems(ctx); err != nil {
		return err
	}
	if r.offline, err = unlockSafe(p, r.Safe, r.SafePassphraseFile); err != nil {
		return err
	}
	state, err := c.begin(p, r.conf.NodeID, true)
	if err == nil {
		err = r.folder.WriteState(state) // so that a later run finds the keys that the authority may have certified
	}
	if err == nil {
		err = withNodeKeys(p, r.folder, func(ring keycmd.NodeKeys) error { return r.makeSecrets(ring, state.Keys, old) })
	}
	if err != nil {
		return err
	}
	if before.IsReleased() && !isSameRegion(old.Plan, r.draft.Plan) {
		return cli.RefuseWith("another node already has the region's files, so they cannot change now: undo your change, "+
			"and make it after the start, or see docs/operations/setup.md#start-again",
			"其他节点已取得统筹区的文件，现在不能更改：请撤销改动，启动后再改，或参阅 docs/operations/setup.md 的“重新开始”")
	}
	if len(r.Officers) == cli.TwoPersons {
		p.Warn("warning: if one of only two officers leaves or forgets a passphrase, nobody can approve a successor. Add a " +
			"third card to officers, and repeat this command / 警告：只有两名安全管理员时，如有一人离职或忘记口令，就无人能批准继任者。" +
			"请在 officers 中加入第三人的登记文件，并重新执行本命令\n")
	}
	state.Draft = &r.draft
	return errors.Join(r.writeRequest(), printTokens(p, r.folder, state))
}

func refuseOccupied(dir string) error {
	return cli.RefuseWith("%s already has a node or another setup, which will not be overwritten: choose an empty folder "+
		"with --dir, and see docs/operations/setup.md#start-again",
		"%s 中已有节点或另一项设置，不会覆盖：请用 --dir 另选空目录，并参阅 docs/operations/setup.md 的“重新开始”", dir)
}

func isSameRegion(a, b setup.Plan) bool { return bytes.Equal(a.Digest(emm.New()), b.Digest(emm.New())) }

func (r *newRegion) readInputs(ctx context.Context, old *setup.Draft) error {
	fingerprint, err := r.readInvitation(old)
	if err != nil {
		return err
	}
	plan := &r.draft.Plan
	if *plan, err = r.newPlan(r.invitation.Region); err != nil {
		return err
	}
	if r.conf, err = r.newConfig(&r.invitation, plan); err != nil {
		return err
	}
	plan.Invitation, plan.Core, plan.Backup = fingerprint, r.conf.Adapter.Kind, r.conf.Backup.Target
	if r.People != "" && r.conf.Adapter.Kind != config.AdapterEmbedded {
		return cli.RefuseWith("people is only for the embedded account store: remove people or core",
			"people 仅用于内置账本：请删去 people 或 core")
	}
	if err = r.checkPlaces(string(r.folder), plan.Region); err != nil {
		return err
	}
	if len(old.Plan.CA) > 0 && !setup.Folder(r.Safe).Has(filepath.Join(authorityFolder, cli.NodesCA+".crt")) {
		return cli.RefuseWith("%s lacks the offline keys of the earlier run: put them back, or begin again with empty "+
			"folders on all nodes", "%s 中没有上次生成的离线密钥：请将其放回，或在所有节点上用空目录重新开始", r.Safe)
	}
	if r.bank, err = r.readBank(federation.Region(plan.Region)); err != nil {
		return err
	}
	if err = r.readStaff(plan, &r.content, r.conf.Operators, r.p.Now()); err != nil {
		return err
	}
	return r.readTables(ctx)
}

// readInvitation returns the invitation's fingerprint. An invitation that the folder already uses may have expired.
func (r *newRegion) readInvitation(old *setup.Draft) (string, error) {
	var err error
	if r.paper, err = mail.ReadMailed(r.Invitation, papers.SizeMax); err != nil {
		return "", err
	}
	paper, err := papers.Read[papers.Invitation](r.paper)
	r.invitation = paper.Body
	if err != nil || paper.Verify(emm.New(), keyOfAuthority(&r.invitation)) != nil ||
		paper.Body.Roots.Threshold < cli.TwoPersons {
		return "", cli.RefuseWith("%s is not an intact invitation: ask the federation authority to send it again",
			"%s 不是完好的邀请函：请联盟办公室重新发送", r.Invitation)
	}
	fingerprint := paper.Fingerprint(emm.New())
	if fingerprint != old.Plan.Invitation && r.p.Now().After(r.invitation.Expires) {
		return "", cli.RefuseWith("%s expired on %s: ask the federation authority for a new invitation",
			"%s 已于 %s 过期：请向联盟办公室索取新的邀请函", r.Invitation, r.invitation.Expires.Format(time.DateOnly))
	}
	return fingerprint, nil
}

// keyOfAuthority returns the public key that signs for the federation authority, or nil.
func keyOfAuthority(i *papers.Invitation) []byte {
	c, err := cert.Parse(i.Authority)
	if err != nil {
		return nil
	}
	return c.Public
}

// checkSystems creates the adapter's tables, and tries the rules, the core system and the backup target.
func (r *newRegion) checkSystems(ctx context.Context) error {
	conf := r.conf
	conf.DataDir = r.folder.Path(kit.DataFolder)
	c := nodecmd.NewChecker(r.p, conf, nil)
	c.Report("config", c.CheckSettings())
	c.Report("rules", c.CheckRules())
	c.CheckBackup(ctx, conf.Backup.Target, conf.Backup.S3File)
	if c.HasFailed() {
		return c.Outcome()
	}
	target, err := nodecmd.BackupStore{S3File: conf.Backup.S3File}.OpenTarget(r.p, conf.Backup.Target)
	if err != nil {
		return err
	}
	if used, failed := target.HasBackups(ctx); used || failed != nil {
		return cmp.Or(failed, cli.RefuseWith("%s already has backups: choose an empty target, or run gateway region restore",
			"%s 中已有备份：请另选空的备份位置，或执行 gateway region restore", conf.Backup.Target))
	}
	if err = target.Reserve(ctx, conf.Region); err != nil {
		return cli.WithStatus(cli.ErrRefused, err)
	}
	if a := conf.Adapter; a.Kind != config.AdapterEmbedded && (a.Kind != config.AdapterREST || !a.REST.NativeHolds) {
		if _, err = core.Migrate(ctx, conf, core.Migration{OwnerFile: r.CoreOwner}); err != nil {
			return errors.Join(err, r.explainMissingTables())
		}
	}
	if c.Report("core", c.CheckCore(ctx)); !c.HasFailed() && conf.Adapter.Kind != config.AdapterEmbedded {
		err = r.checkCore(ctx, c)
	}
	return cmp.Or(err, c.Outcome())
}

// makeSecrets completes the draft. It reuses every key of an earlier run, so that the plan stays the same.
func (r *newRegion) makeSecrets(ring keycmd.NodeKeys, own setup.NodeKeys, old *setup.Draft) error {
	if err := keycmd.GenerateMissing(ring); err != nil {
		return err
	}
	issuer, err := r.openSafe(ring, old.Issuer)
	if err != nil {
		return err
	}
	first := r.draft.Plan.Nodes[0]
	r.draft.Chain, err = issuer.Nodes.Issue(tlsca.Leaf{Name: first.ID, Hosts: []string{first.Host}, Public: own.TLS},
		r.p.Now())
	if err = cmp.Or(err, r.signRequest(ring, old), r.packFiles(issuer)); err != nil {
		return err
	}
	return r.keepReply(old)
}

// keepReply keeps the authority's reply to the same request. Its copy of the configuration is from the earlier run, so
// that is replaced.
func (r *newRegion) keepReply(old *setup.Draft) error {
	if old.Reply == nil || r.draft.Plan.Request != old.Plan.Request {
		return nil
	}
	r.draft.Reply, r.draft.Login = maps.Clone(old.Reply), old.Login
	conf := r.conf
	conf.Kafka.SASL = cmp.Or(old.Login, conf.Kafka.SASL)
	var err error
	r.draft.Reply[nodecmd.ConfigName], err = conf.EncodeChanges()
	return err
}

// openSafe creates the offline recovery key and the two root CAs in the safe, and returns the online CAs.
func (r *newRegion) openSafe(ring keycmd.NodeKeys, sealed access.SealedSecret) (tlsca.Issuer, error) {
	var issuer tlsca.Issuer
	if err := os.MkdirAll(filepath.Join(r.Safe, authorityFolder), 0o700); err != nil {
		return issuer, err
	}
	offline, err := r.offline.openRecoveryKey(filepath.Join(r.Safe, recoveryKeyName), true)
	nodes, noNodes := r.openOnlineCA(cli.NodesCA)
	platforms, noPlatforms := r.openOnlineCA(platformsCA)
	if err = cmp.Or(err, noNodes, noPlatforms); err != nil {
		return issuer, err
	}
	if err = r.offline.lock(r.p); err != nil {
		return issuer, err
	}
	r.content.SafeEncrypted = true
	issuer, err = tlsca.OpenIssuer(ring, sealed.Key, sealed.Sealed)
	if err != nil || !bytes.Equal(issuer.Nodes.Root, nodes.Root) || !bytes.Equal(issuer.Platforms.Root, platforms.Root) {
		issuer = tlsca.Issuer{Nodes: nodes, Platforms: platforms}
		if sealed.Key, err = ring.Current(crypto.UseData); err == nil {
			sealed.Sealed, err = issuer.Seal(ring, sealed.Key)
		}
	}
	r.content.Recovery = append(r.content.Recovery, access.RecoveryKey{Public: offline.Public()})
	r.content.Issuer, r.draft.Issuer = sealed, sealed
	return issuer, err
}

// openOnlineCA returns a new online CA below a root in the safe. It creates that root if it is missing.
func (r *newRegion) openOnlineCA(name string) (tlsca.CA, error) {
	roots := setup.Folder(filepath.Join(r.Safe, authorityFolder))
	if !roots.Has(name + ".crt") {
		ca, err := tlsca.NewRoot(r.conf.Region+" "+name, r.p.Now())
		if err == nil {
			err = r.offline.write(roots.Path(name+".key"), ca.Key)
		}
		if err == nil {
			err = roots.Write(name+".crt", ca.Root)
		}
		if err != nil {
			return ca, err
		}
	}
	certificate, err := textfile.Read(roots.Path(name+".crt"), textfile.SmallMax)
	key, unread := r.offline.read(roots.Path(name + ".key"))
	if err = cmp.Or(err, unread); err != nil {
		return tlsca.CA{}, err
	}
	return tlsca.CA{Root: certificate, Certificate: certificate, Key: key}.Online(r.p.Now())
}

// signRequest keeps the earlier join request if it says the same, because the authority may already have it.
func (r *newRegion) signRequest(ring keycmd.NodeKeys, old *setup.Draft) error {
	request, err := papers.Read[papers.JoinRequest](old.Request)
	if r.draft.Request = old.Request; err != nil || old.Plan.Invitation != r.draft.Plan.Invitation ||
		request.Body.Bank != r.bank {
		if r.draft.Request, err = r.newRequest(ring); err == nil {
			request, err = papers.Read[papers.JoinRequest](r.draft.Request)
		}
	}
	r.draft.Plan.Request = request.Fingerprint(emm.New())
	return err
}

func (r *newRegion) newRequest(ring keycmd.NodeKeys) ([]byte, error) {
	q := papers.JoinRequest{Invitation: r.paper, Bank: r.bank, Offer: federation.Member{
		Code: federation.Region(r.conf.Region), Name: r.invitation.Name, Aliases: []string{},
		State: federation.MemberPilot, Protocol: federation.ProtocolInbox,
	}}
	key, err := keycmd.FindSigner(ring, "")
	if err = errors.Join(err, keycmd.AddKeys(ring, &q.Offer, r.p.Now().Add(-keycmd.Skew),
		r.p.Now().AddDate(0, 0, authority.OfferDays))); err != nil {
		return nil, err
	}
	subject := cert.Name{Country: "CN", Organization: r.invitation.Name, Common: r.conf.Region}
	if q.CSR, err = cert.NewRequest(key, subject, q.Offer.Keys[1].Public); err != nil {
		return nil, err
	}
	return papers.Sign(q, func(message []byte) (string, []byte, error) {
		signature, failed := ring.Sign(q.Offer.Keys[0].ID, message)
		return q.Offer.Keys[0].ID, signature, failed
	})
}

// packFiles adds the configuration and its files to the draft, and their digests to the plan.
func (r *newRegion) packFiles(issuer tlsca.Issuer) error {
	files, plan := r.draft.Files, &r.draft.Plan
	maps.Copy(files, folderContent{cli.NodesCA + ".crt": issuer.Nodes.Root, platformsCA + ".crt": issuer.Platforms.Root})
	if r.invitation.Kafka.CA != "" {
		files[kafkaCAName] = []byte(r.invitation.Kafka.CA)
	}
	if r.People != "" {
		r.conf.Adapter.PeopleFile = peopleName
	}
	r.noteInputs()
	err := kit.AddFiles(files, &r.conf)
	if err != nil {
		return err
	}
	var failed [4]error
	var all []byte
	files[nodecmd.ConfigName], failed[0] = r.conf.EncodeChanges()
	files[operatorsName], failed[1] = json.Marshal(map[string]any{"officers": r.content.Staff[:len(r.Officers)]})
	r.draft.Content, failed[2] = json.Marshal(r.content)
	if all, failed[3] = json.Marshal(files); len(all)+len(r.draft.Content) > kit.SizeMax {
		return cli.RefuseWith(
			"the region's files exceed %d MiB: omit people and institutions, and import them after the start",
			"统筹区的文件超过 %d MiB：请删去 people 和 institutions，启动后再导入", kit.SizeMax>>20)
	}
	sum := emm.New().Sum(r.draft.Content)
	plan.CA, plan.Files, plan.Content = issuer.Nodes.Root, papers.Fingerprint(emm.New(), all), sum[:]
	return errors.Join(failed[:]...)
}

// noteInputs records the user's files in the node's folder, which the end of the setup clears away.
func (r *newRegion) noteInputs() {
	folder, _ := os.Stat(string(r.folder)) // it has the node's keys by now
	isHere := func(path string) bool {
		dir, err := os.Stat(filepath.Dir(path))
		return filepath.IsAbs(path) && err == nil && os.SameFile(dir, folder)
	}
	for _, path := range slices.AppendSeq(r.listInputs(), maps.Values(r.conf.SharedFiles())) {
		if isHere(*path) {
			r.draft.Inputs = append(r.draft.Inputs, filepath.Base(*path))
		}
	}
	if isHere(r.CoreOwner) {
		r.draft.Private = append(r.draft.Private, filepath.Base(r.CoreOwner))
	}
	if isHere(r.path) && r.CoreSample.IDNumber != "" {
		r.draft.Private = append(r.draft.Private, filepath.Base(r.path))
	}
}

func (r *newRegion) writeRequest() error {
	name := r.conf.Region + ".request"
	if err := cli.ReplaceFile(r.folder.Path(name), r.draft.Request, cli.PublicMode); err != nil {
		return err
	}
	p := r.p
	return p.Print("%s: move this folder to a safe, and remove it from this machine / 请将此目录存入保险柜，并从本机删除\n", r.Safe)
}

// printTokens stores the founder's state with a new token for each other node, and then prints what people pass on.
// A node that has joined gets a token too, because its folder may be lost, and because scripts count the tokens.
func printTokens(p *cli.Program, f setup.Folder, s setup.State) error {
	d := s.Draft
	before, unread := f.ReadFounding(emm.New())
	chain, err := tlsca.ParseChain(d.Chain)
	if err = cmp.Or(unread, err); err != nil {
		return err
	}
	var lines strings.Builder
	joined := before.CarryOver(d)
	for _, n := range d.Plan.Nodes[1:] {
		t := setup.NewToken(d.Plan.Nodes[0].Reach().Admin, n.ID, chain)
		d.Tokens = append(d.Tokens, access.NodeInvitation{
			ID: n.ID, Token: setup.DigestOf(emm.New(), n.ID, t.Secret), Expires: p.Now().Add(access.TokenLife),
		})
		if slices.Contains(joined, n.ID) {
			lines.WriteString(p.Out.Sprintf("Node %s has already joined. It needs this only if its folder is lost:\n", n.ID))
			lines.WriteString("  gateway region join " + t.String() + "\n")
		} else {
			lines.WriteString(operate.SayToken(p.Out, t.Node, t.String()))
		}
	}
	if err = f.WriteState(s); err != nil {
		return err
	}
	if d.Request != nil {
		err = p.ShowFingerprint(f.Path(d.Plan.Region+".request"), d.Plan.Request)
		err = errors.Join(err, p.Print("Send this request to the federation authority. / 请将此申请交给联盟办公室。\n"))
	}
	return errors.Join(err, printNodeFingerprint(p, s.Keys), p.Print("%s", lines.String()))
}

func printNodeFingerprint(p *cli.Program, keys setup.NodeKeys) error {
	return errors.Join(p.ShowFingerprint(keys.ID, keys.Fingerprint(emm.New())),
		p.Print("Start the gateway on this node, and tell both officers its fingerprint. / "+
			"请在本节点上启动网关，并将其指纹告知两名安全管理员。\n"))
}

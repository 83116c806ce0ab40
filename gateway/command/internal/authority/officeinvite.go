package authority

// This file invites regions, checks their join requests, creates their Kafka logins, and writes the replies.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/alecthomas/kong"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/config"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/support/textfile"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// admissionsName is the folder with an admissionRecord for each invitation that was used.
const admissionsName = "admissions"

// admissionRecord binds an invitation to the keys for which it was used.
type admissionRecord struct {
	Offer     federation.Member `json:"offer"`
	Admission json.RawMessage   `json:"admission"`
	Version   uint64            `json:"version,omitempty"` // of the draft that has the admission
}

// requestPath is the copy of the request with which a region was admitted.
func (o OfficeFolder) requestPath(code federation.Region) string {
	return filepath.Join(o.Path(admissionsName), string(code)+".request")
}

type officeInvite struct {
	OfficeFolder
	keycmd.OfficeRing

	Code string `arg:"" help:"Region code."`
	Name string `required:"" help:"Region name."`
	Days int    `default:"30" help:"Days until the invitation expires."`
	Out  string `placeholder:"FILE" help:"Output file. Default: CODE.invite."`

	Replace        bool `help:"Invite a member again, if it has never run. The admission revokes its keys."`
	DiscardHistory bool `help:"With --replace, also if it has run. The new region lacks all its payments."`

	kafkacmd.Flags
}

// Run writes an invitation. It connects to Kafka only for --replace.
func (c *officeInvite) Run(ctx context.Context, p *cli.Program, line *kong.Context) error {
	if err := c.recallKafka(line); err != nil {
		return err
	}
	body, err := c.prepare(p)
	if err == nil {
		err = c.checkNeverRan(ctx, p, c.Flags, &body, federation.Member{})
	}
	if err == nil {
		p.Warn("invitation for %s %s / 邀请 %[1]s %s\n", c.Code, c.Name)
		c.ShowNodesBrokers(p)
		warnOfReplacement(p, &body)
		err = p.Confirm(ctx, "Sign this invitation?", "是否签发此邀请函？")
	}
	if err != nil {
		return err
	}
	var text []byte
	err = withAuthority(ctx, p, c.OfficeRing, c.OfficeFolder, func(ca authority) error {
		body.Authority = ca.Certificate().Raw
		text, err = papers.Sign(body, ca.sign)
		return err
	})
	if err != nil {
		return err
	}
	paper, err := papers.Read[papers.Invitation](text)
	if err != nil {
		return err
	}
	out, fingerprint := cmp.Or(c.Out, c.Code+".invite"), paper.Fingerprint(emm.New())
	event := officeEvent{Event: "invited", Region: c.Code, Fingerprint: fingerprint}
	if c.Replace {
		event.Detail = "--replace"
	}
	if c.DiscardHistory {
		event.Detail += " --discard-history"
	}
	if err = c.audit(p, event); err != nil {
		return err
	}
	if err = cli.ReplaceFile(out, text, cli.PublicMode); err != nil {
		return err
	}
	return errors.Join(p.ShowFingerprint(out, fingerprint), p.PrintPair(
		"Send this file to the region, and read the fingerprint to it by telephone. The invitation expires on %s",
		"请将此文件交给该统筹区，并通过电话告知指纹。邀请函于 %s 到期", body.Expires.Format(time.DateOnly)))
}

func (c *officeInvite) prepare(p *cli.Program) (papers.Invitation, error) {
	const nameMax = 128 // bytes, as in the directory
	code := federation.Region(c.Code)
	body := papers.Invitation{
		Region: c.Code, Name: c.Name, Issued: p.Now().UTC().Truncate(time.Second),
		Kafka: papers.Kafka{Brokers: c.Brokers, ServerName: c.BrokerName}, DiscardsHistory: c.DiscardHistory,
	}
	if !code.Valid() || code == federation.OfficeInbox().To || c.Name == "" || len(c.Name) > nameMax {
		return body, cli.UsageErrorf("specify a region code of six digits, and a --name of at most %d bytes "+
			"/ 请指定六位数字的统筹区代码，--name 最多 %[1]d 字节", nameMax)
	}
	end, err := p.DaysFromNow(c.Days, cli.YearDays)
	if err = cmp.Or(c.CheckBrokers(), err, c.requireOffice()); err != nil {
		return body, err
	}
	body.Expires = end.UTC().Truncate(time.Second)
	d, err := c.draft().readDraft(p)
	if err != nil {
		return body, err
	}
	m, listed := findMember(d.Members, code)
	if listed && !c.Replace {
		return body, refuseMember(code)
	}
	if (c.Replace || c.DiscardHistory) && (!listed || m.State == federation.MemberClosed) {
		return body, cli.RefuseWith("%s is closed or is not a member, so it cannot be replaced: check the code",
			"%s 已关闭或不是成员，不能替换：请核对代码", code)
	}
	for _, k := range m.Keys {
		body.Replaces = append(body.Replaces, k.ID)
	}
	if body.Roots, err = c.readRoots(); err != nil || c.BrokerCA == "" {
		return body, err
	}
	blocks, err := keycmd.ReadBlocks(c.BrokerCA, keycmd.PEMCertificate) // only these, because the file may also have a key
	for _, b := range blocks {
		body.Kafka.CA += string(pem.EncodeToMemory(b))
	}
	return body, err
}

func (c *officeAdmit) readJoinRequest(p *cli.Program, file string, text []byte) (*applicant, error) {
	suite := emm.New()
	paper, err := papers.Read[papers.JoinRequest](text)
	if err != nil {
		return nil, cli.Errorf("%s: %w", file, err)
	}
	a := &applicant{member: paper.Body.Offer, request: paper.Body, fingerprint: paper.Fingerprint(suite)}
	a.csr, err = cert.ParseRequest(suite, a.request.CSR)
	if err != nil || !isOfferOf(a.member, a.csr) || paper.Verify(suite, a.csr.Public) != nil {
		return nil, cli.RefuseWith("%s is not signed by the key that it offers: ask the region to send it again",
			"%s 未经其所申报的密钥签名：请该统筹区重新提交", file)
	}
	ca, err := keycmd.ReadObject(c.Path(authorityName), keycmd.PEMCertificate, cert.Parse)
	if err != nil {
		return nil, err
	}
	invitation, err := papers.Read[papers.Invitation](a.request.Invitation)
	if err != nil || invitation.Verify(suite, ca.Public) != nil {
		return nil, cli.RefuseWith("the invitation in %s was not signed by this federation authority: check --office, or "+
			"invite the region", "%s 中的邀请函不是本联盟办公室签发的：请核对 --office，或向该统筹区发出邀请函", file)
	}
	if a.invitation = invitation.Body; a.invitation.Region != a.csr.Region {
		return nil, cli.RefuseWith("%s is the request of %q, but its invitation is for %s: invite the region itself",
			"%s 是 %q 的申请，但其邀请函是发给 %s 的：请向该统筹区另发邀请函", file, a.csr.Region, a.invitation.Region)
	}
	a.member.Name, a.member.Protocol = a.invitation.Name, federation.ProtocolInbox
	a.record = filepath.Join(c.Path(admissionsName), invitation.Fingerprint(suite)+".json")
	return a, a.checkUse(file, p.Now())
}

// checkUse rejects an invitation that has expired unused, or that was used for other keys.
func (a *applicant) checkUse(file string, now time.Time) error {
	record, err := cli.ParseFile(a.record, config.FileMax, cli.ParseJSON[admissionRecord])
	switch {
	case errors.Is(err, fs.ErrNotExist) && now.Before(a.invitation.Expires):
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return cli.RefuseWith("the invitation in %s expired on %s: send a new one with gateway office invite",
			"%s 中的邀请函已于 %s 过期：请用 gateway office invite 重新邀请", file, a.invitation.Expires.Format(time.DateOnly))
	case err != nil:
		return err
	case !isOfferOf(record.Offer, a.csr):
		return cli.RefuseWith("the invitation in %s was already used for other keys: find out who has sent the two "+
			"requests. If the region has begun its setup again, run gateway office invite --replace",
			"%s 中的邀请函已用于其他密钥：请查明两份申请分别由谁提交。如果该统筹区已重新开始设置，请执行 gateway office invite --replace", file)
	}
	earlier, err := papers.Read[papers.Admission](record.Admission)
	a.earlier, a.version = earlier.Body, record.Version
	return err
}

// loginFlags say how an invited region gets its Kafka login.
type loginFlags struct {
	kafkacmd.Flags `set:"replicas=3"`
	offlineFlag

	Make               bool   `help:"Create each region's Kafka user, inbox, ACLs and quota."`
	AdminUser          string `placeholder:"NAME" help:"With --make, a Kafka user who can create topics and ACLs."`
	AdminPasswordFile  string `placeholder:"FILE" help:"File with the password of --admin-user."`
	RegionPasswordFile string `placeholder:"FILE" help:"Password of a Kafka user that was created by hand."`
}

func (f *loginFlags) check(requests int) error {
	switch {
	case f.Make && len(f.Brokers) == 0:
		return f.CheckBrokers()
	case f.Replicas < 1 || f.AdminUser != "" && (!f.Make || f.AdminPasswordFile == ""):
		return cli.UsageErrorf("--replicas must be at least 1, and --admin-user requires --make and a password file " +
			"/ --replicas 至少为 1；--admin-user 须与 --make 和密码文件同用")
	case f.RegionPasswordFile != "" && requests > 1:
		return cli.UsageErrorf("each region needs its own password: admit one request with each --region-password-file " +
			"/ 各统筹区须使用不同的密码：每个 --region-password-file 只能受理一份申请")
	}
	return nil
}

// chooseLogin puts a login into the admission, unless it keeps the one that it has. It returns the password if the user
// must be created.
func (f *loginFlags) chooseLogin(a *papers.Admission, seal []byte) (string, error) {
	var password, created string
	mechanism := f.Mechanism
	switch {
	case f.RegionPasswordFile != "":
		text, err := textfile.Read(f.RegionPasswordFile, 1<<10)
		if err != nil {
			return "", err
		}
		text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // It replaces what it cannot decode.
		if password = string(bytes.TrimRight(text, "\r\n")); password == "" {
			return "", cli.RefuseWith("%s is empty: write the password into it", "%s 为空：请写入密码", f.RegionPasswordFile)
		}
	case f.Make && f.User != "" && a.User == "":
		password = rand.Text()
		created = password
	default:
		return "", nil
	}
	if mechanism == kafkabus.MechanismPlain && (created != "" || f.User == "") {
		mechanism = kafkabus.MechanismSCRAM512
	}
	a.Mechanism, a.User = mechanism, "gongji-"+a.Region
	var err error
	a.Password, err = papers.Enclose(emm.New(), seal, papers.PasswordPurpose, []byte(password))
	return created, err
}

// provide creates what a region needs at the brokers, or prints it.
func (f *loginFlags) provide(
	ctx context.Context, p *cli.Program, a *applicant, login papers.Admission, password string,
) error {
	needs := kafkabus.NeedsOf(a.member.Code, "User:"+login.User, f.Replicas)
	switch {
	case !f.Make && f.RegionPasswordFile != "":
		return errors.Join(p.PrintPair("# Create the Kafka user %s (%s) with this password, and then run:",
			"# 请 Kafka 管理员用该密码创建用户 %s（%s），然后执行：", login.User, login.Mechanism),
			kafkacmd.PrintScript(p, needs.Script(a.invitation.Kafka.Brokers)))
	case !f.Make && login.User == "" && !f.Offline:
		return cli.RefuseWith("%s would get no Kafka login and no inbox: add --make or --region-password-file, or --offline "+
			"if it gets both elsewhere", "%s 不会获得 Kafka 登录信息和收件箱：请加上 --make 或 --region-password-file；如另行提供，请加 --offline",
			login.Region)
	case !f.Make:
		return nil
	case login.User == "":
		needs.Principal = ""
	}
	bus, err := f.OpenBus()
	if err != nil {
		return err
	}
	defer func() { _ = bus.Close() }()
	ctx, cancel := context.WithTimeout(ctx, kafkacmd.Timeout)
	defer cancel()
	if password != "" {
		err = bus.SetUser(ctx, login.Mechanism, login.User, password)
	}
	if err == nil {
		err = bus.Make(ctx, needs)
	}
	if err != nil {
		return kafkacmd.Explain(err, f.Brokers)
	}
	return p.PrintPair("%s: Kafka is ready, with %d topics", "%s：Kafka 已就绪，主题 %d 个",
		cmp.Or(login.User, login.Region), len(needs.Topics))
}

// storeAdmission prepares Kafka for an invited region, and stores its admission. A password is replaced only while no
// admission has it, so a repeated command does not lock a region out.
func (c *officeAdmit) storeAdmission(
	ctx context.Context, p *cli.Program, ca authority, a *applicant, planned *federation.Directory,
) error {
	if a.record == "" {
		return nil
	}
	body := a.earlier
	body.Region, body.Request = a.csr.Region, a.fingerprint
	password, err := c.chooseLogin(&body, a.csr.Seal)
	if err == nil {
		err = c.provide(ctx, p, a, body, password)
	}
	if err != nil {
		return err
	}
	text, err := papers.Sign(body, ca.sign)
	if err != nil {
		return err
	}
	if a.published == nil {
		a.version = planned.Version()
	}
	return writeOfficeJSON(a.record, admissionRecord{Offer: a.member, Admission: text, Version: a.version})
}

// writeReplies writes the reply of each invited region whose admission the current version publishes.
func (o OfficeFolder) writeReplies(p *cli.Program) error {
	records, _ := fs.Glob(os.DirFS(o.Path(admissionsName)), "*.json") // the pattern is valid
	if len(records) == 0 {
		return nil
	}
	d, err := cli.ReadDirectory(o.Path(mail.DirectoryName))
	if err != nil {
		return err
	}
	var before []federation.Member
	if previous, failed := cli.ReadDirectory(o.versionPath(d.Version() - 1)); failed == nil {
		before = previous.Members()
	}
	for _, name := range records {
		err = errors.Join(err, o.writeReply(p, filepath.Join(o.Path(admissionsName), name), d, before))
	}
	return err
}

// writeReply writes nothing unless d lists the keys of the admission, and that is the region's latest one. If the
// members of before list them too, d must publish a corrected request.
func (o OfficeFolder) writeReply(
	p *cli.Program, path string, d *federation.Directory, before []federation.Member,
) error {
	record, err := cli.ParseFile(path, config.FileMax, cli.ParseJSON[admissionRecord])
	if err != nil || !isListed(d.Members(), record.Offer) ||
		isListed(before, record.Offer) && record.Version != d.Version() {
		return err
	}
	admission, err := papers.Read[papers.Admission](record.Admission)
	if latest, _ := o.readAdmitted(record.Offer.Code); err != nil ||
		isListed(d.Members(), latest.Body.Offer) && latest.Fingerprint(emm.New()) != admission.Body.Request {
		return err
	}
	file := o.Path(string(record.Offer.Code) + ".reply")
	if err = writeOfficeJSON(file, papers.Reply{Admission: record.Admission, Directory: d.Signed()}); err != nil {
		return err
	}
	return p.PrintPair("%s: send this reply to region %s", "%s：请将此回函交给统筹区 %s", file, record.Offer.Code)
}

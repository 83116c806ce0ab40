package setupcmd

// This file has gateway region approve, by which each of two people approves a new or a restored region.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

type regionApprove struct {
	Admin       string   `placeholder:"URL" help:"Admin API of the first node. Default: the one in your profile."`
	Profile     string   `placeholder:"NAME" help:"Profile that has these settings (GONGJI_PROFILE)."`
	Fingerprint []string `placeholder:"HEX" help:"Fingerprints of the invitation and of each node. Default: prompts."`
	RecoveryKey string   `placeholder:"FILE" help:"Approve a restore with the offline recovery key."`
	safeFlag
}

// Run shows the plan, and approves it if every typed fingerprint matches. It never prints those fingerprints.
func (c *regionApprove) Run(ctx context.Context, p *cli.Program) error {
	if c.SafePassphraseFile != "" && c.RecoveryKey == "" {
		return cli.UsageErrorf("--safe-passphrase-file needs --recovery-key / --safe-passphrase-file 须与 --recovery-key 同用")
	}
	who := cli.Remote{Profile: cmp.Or(c.Profile, p.Getenv(cli.EnvProfile))}
	profile, err := p.LoadProfileFor(&who, "", "")
	if err != nil {
		return err
	}
	url := strings.TrimSuffix(cmp.Or(c.Admin, profile.Admin), "/")
	if url == "" || c.RecoveryKey == "" && profile.Key == "" {
		return cli.UsageErrorf("enroll with gateway operators enroll --officer --admin https://HOST:18001 first, or use " +
			"--recovery-key and --admin / 请先用 gateway operators enroll --officer --admin 登记，或使用 --recovery-key 和 --admin")
	}
	if !strings.HasPrefix(url, "https://") {
		return cli.UsageErrorf("%w", p.DemandHTTPS())
	}
	progress, err := awaitAddresses(ctx, p, url)
	if err != nil {
		return err
	}
	plan := &progress.Plan
	a := setup.Approval{Name: profile.Name, Plan: plan.Digest(emm.New())}
	if err = p.Print("%s", cli.FormatTable(describePlan(p.Out, plan, progress.Request))); err != nil {
		return err
	}
	if a.Typed, err = c.askFingerprints(p, plan); err != nil {
		return err
	}
	if err = plan.Compare(emm.New(), a.Typed); err != nil {
		_, _ = setup.SendApproval(ctx, url, plan, a) // unsigned, so that the node rejects and audits it
		return cli.WithStatus(cli.ErrRefused, err)
	}
	if err = p.Confirm(ctx, "Approve this plan?", "是否批准此方案？"); err != nil {
		return err
	}
	if err = c.fillApproval(ctx, p, profile, plan, &a); err != nil {
		return err
	}
	if progress, err = setup.SendApproval(ctx, url, plan, a); err != nil {
		return err
	}
	if plan.Restore == nil { // A restore may be a practice, or may still be rejected.
		err = followPlan(p, who.Profile, url, filepath.Dir(profile.Key), plan)
	} else if progress.Waiting.EN == "" {
		progress.Waiting = bilingual.Format(
			"The first node now checks the backup and restores it. Run gateway status there to see the result.",
			"第一个节点现在会检查并还原备份。请在该节点执行 gateway status 查看结果。")
	}
	return errors.Join(err, p.Print("Your approval is recorded. / 您的批准已记录。\n"), nodecmd.PrintWaiting(p, progress.Waiting))
}

// How long an approval waits for the test of the addresses.
const (
	untestedPatience = 16 * time.Second // A blocked port shows only after a timeout.
	faultPatience    = 40 * time.Second // Kubernetes remembers for 30 s that a name did not exist.
)

// awaitAddresses returns a complete plan without a known wrong address. A script may start its nodes only after the
// approval, so untested nodes cause only a warning.
func awaitAddresses(ctx context.Context, p *cli.Program, url string) (setup.Progress, error) {
	say := func(t bilingual.Text) string { return cli.DropControls(p.Err.SayPair(t.EN, t.ZH)) }
	var told bilingual.Text
	for began := time.Now(); ; leader.Pause(ctx, setup.LookEvery) {
		progress, err := setup.FetchPlan(ctx, url)
		switch a := progress.Addresses; {
		case err != nil:
			return progress, err
		case len(progress.Plan.Missing()) > 0:
			return progress, cli.RefusedErrorf("%s", say(progress.Waiting))
		case a.Fault.EN != "" && time.Since(began) > faultPatience:
			return progress, cli.RefusedErrorf("nothing was approved / 未作批准: %s", say(a.Fault))
		case a.Fault.EN != "":
			if a.Fault != told {
				p.Warn("Waiting until the nodes reach each other / 正在等待各节点互相连通: %s\n", say(a.Fault))
			}
			told = a.Fault
		case len(a.Untested) == 0:
			return progress, nil
		case time.Since(began) > untestedPatience:
			p.Warn("warning: the addresses of these nodes are untested until the gateway runs there / "+
				"警告：以下节点启动网关之后，才能测试其地址: %s\n", cli.DropControls(strings.Join(a.Untested, ", ")))
			return progress, nil
		}
	}
}

func (c *regionApprove) askFingerprints(p *cli.Program, plan *setup.Plan) ([]string, error) {
	typed := c.Fingerprint
	if len(typed) > 0 {
		return typed, nil
	}
	if p.Ask == nil {
		return nil, cli.UsageErrorf("type the fingerprints with --fingerprint / 请用 --fingerprint 输入各指纹")
	}
	for _, check := range plan.Checks(emm.New()) {
		line, err := p.Ask(cli.DropControls(p.Err.SayPair(check.Of.EN, check.Of.ZH)) + ", " + p.Err.Text("fingerprint / 指纹") +
			": ")
		if err != nil {
			return nil, err
		}
		typed = append(typed, line)
	}
	return typed, nil
}

// fillApproval signs the plan of a new region, or decrypts the approver's share for a restore.
func (c *regionApprove) fillApproval(
	ctx context.Context, p *cli.Program, profile cli.Connection, plan *setup.Plan, a *setup.Approval,
) error {
	if c.RecoveryKey != "" {
		offline, err := unlockKey(p, c.RecoveryKey, c.SafePassphraseFile)
		if err != nil {
			return err
		}
		key, err := offline.openRecoveryKey(c.RecoveryKey, false)
		if err != nil {
			return err
		}
		return addShare(plan, a, key.Public(), key.Unwrap)
	}
	if plan.Restore != nil { // Nothing is signed, so a lost token does not prevent a restore.
		profile.Certificate, profile.Signer = "", ""
	}
	own, err := profile.Factors().OpenKeys(p, false)
	if err != nil {
		return err
	}
	return errors.Join(approveWith(ctx, own, plan, a), own.Close())
}

func approveWith(ctx context.Context, own cli.PersonalKeys, plan *setup.Plan, a *setup.Approval) error {
	recovery, _ := own.Ring.Current(crypto.UseDecrypt) // a missing key matches nothing in the plan
	recoveryPublic, _ := own.Ring.Public(recovery)
	if plan.Restore != nil {
		return addShare(plan, a, recoveryPublic, func(wrapped []byte) ([]byte, error) {
			return own.Ring.Unwrap(recovery, wrapped)
		})
	}
	for _, who := range plan.People {
		if who.Name == a.Name && who.Role != operator.RoleSecurity {
			return cli.RefuseWith("%s is not a security officer in this plan: let two officers approve",
				"%s 在本方案中不是安全管理员：请由两名安全管理员批准", a.Name)
		}
		if who.Name == a.Name && bytes.Equal(who.Public, own.Public()) &&
			bytes.Equal(who.Recovery, recoveryPublic) {
			var err error
			a.Signature, err = own.Sign(ctx, plan.Message(emm.New()))
			return err
		}
	}
	return cli.RefuseWith(
		"the plan does not list your keys as those of the officer %s: send your card to the engineer again",
		"方案中安全管理员 %s 的密钥不是您的密钥：请将登记文件重新交给工程师", a.Name)
}

func addShare(plan *setup.Plan, a *setup.Approval, public []byte, unwrap papers.Unwrap) error {
	for _, h := range plan.Holders {
		if len(public) == 0 || !bytes.Equal(h.Public, public) {
			continue
		}
		share, err := unwrap(h.Wrapped)
		if err != nil {
			return err
		}
		a.Name = h.Name
		a.Share, err = papers.Enclose(emm.New(), plan.Keys[0].Seal, setup.SharePurpose, share)
		clear(share)
		return err
	}
	return cli.RefuseWith("this recovery key does not open the backup: ask one of the holders that the plan lists",
		"该恢复密钥无法打开此备份：请由方案中列出的持有人批准")
}

// followPlan points a profile to the node whose fingerprint its owner has just checked, and stores the region's CA
// and its other nodes. It also saves the CA in the folder home, for the officer to pass on.
func followPlan(p *cli.Program, name, admin, home string, plan *setup.Plan) error {
	file := filepath.Join(filepath.Dir(p.ProfilePath()), name+"-ca.crt")
	if err := cli.ReplaceFile(file, plan.CA, cli.PublicMode); err != nil {
		return err
	}
	var nodes []string
	for _, n := range plan.Nodes {
		nodes = append(nodes, "https://"+n.Reach().Admin)
	}
	return errors.Join(p.ChangeProfile(name, func(c *cli.Connection) { c.Admin, c.CA = admin, file }),
		p.RememberNodes(name, admin, plan.Region, nodes),
		p.PrintPair("%s: give this certificate to the other staff, as their ca.crt",
			"%s：请将此证书交给其他工作人员，作为他们的 ca.crt", cmp.Or(saveCA(home, plan.CA), file)))
}

// saveCA returns the path of a folder's ca.crt, or nothing if that file cannot have this CA. It replaces no other CA,
// because another profile may depend on it.
func saveCA(folder string, ca []byte) string {
	file := filepath.Join(folder, cli.NodesCA+".crt")
	if cli.IsMissing(file) && cli.ReplaceFile(file, ca, cli.PublicMode) == nil {
		return file
	}
	if saved, err := textfile.Read(file, textfile.SmallMax); err == nil && bytes.Equal(saved, ca) {
		return file
	}
	return ""
}

// describePlan omits the fingerprints that the approver must get from other people.
func describePlan(v cli.Voice, p *setup.Plan, request []byte) [][]string {
	rows := [][]string{{v.Text("region / 统筹区"), p.Region}}
	for _, n := range p.Nodes {
		rows = append(rows, []string{v.Text("node / 节点"), n.ID, n.Reach().Admin, n.Site})
	}
	for _, name := range p.Names {
		rows = append(rows, []string{v.Text("host name / 主机名"), name})
	}
	if r := p.Restore; r != nil {
		return append(rows, describeRestore(v, p, r)...)
	}
	for _, who := range p.People {
		rows = append(rows, []string{v.Text("staff / 人员"), who.Name, string(who.Role), who.Fingerprint(emm.New())})
	}
	for _, x := range p.Platforms {
		rows = append(rows, []string{v.Text("platform / 平台"), x.Name, strings.Join(x.Roles, ","), x.Fingerprint})
		if len(x.Institutions) > 0 {
			rows = append(rows, []string{"", v.Text("institutions / 机构") + ": " + strings.Join(x.Institutions, ",")})
		}
	}
	return append(rows, []string{v.Text("core / 核心系统"), p.Core}, []string{v.Text("backup / 备份"), p.Backup},
		[]string{v.Text("request / 申请"), p.Request}, []string{v.Text("bank account / 银行账户"), describeBank(v, p, request)})
}

// describeBank believes only the request whose fingerprint the officer signs as part of the plan.
func describeBank(v cli.Voice, p *setup.Plan, text []byte) string {
	request, err := papers.Read[papers.JoinRequest](text)
	if err != nil || request.Fingerprint(emm.New()) != p.Request {
		return v.Text("UNKNOWN, so ask the federation authority / 未知，请向联盟办公室核实")
	}
	return mail.DescribeBank(v, request.Body.Bank)
}

func describeRestore(v cli.Voice, p *setup.Plan, r *setup.Restore) [][]string {
	flags := r.From
	if r.Name != "" {
		flags += " --name " + r.Name
	}
	if r.Index != 0 {
		flags += " --index " + strconv.FormatUint(r.Index, 10)
	}
	if r.Before != "" {
		flags += " --before " + r.Before
	}
	if r.Unsigned {
		flags += " --unsigned"
	}
	if r.Incomplete {
		flags += " --incomplete"
	}
	rows := [][]string{{v.Text("backup / 备份"), flags}}
	if r.Target != "" {
		rows = append(rows, []string{v.Text("new backup target / 新的备份位置"), r.Target})
	}
	for _, h := range p.Holders {
		rows = append(rows, []string{v.Text("holder / 持有人"), cmp.Or(h.Name, recoveryKeyName)})
	}
	if r.Practice {
		return append(rows, []string{"!", v.Text("These nodes get the region's keys for a practice. / 这些节点将取得统筹区密钥，用于演练。")})
	}
	return append(rows, []string{"!", v.Text("These nodes replace the old ones permanently. Confirm that those are " +
		"stopped, and that the core system has no call from them in progress. / " +
		"这些节点将永久取代旧节点。请确认旧节点已停止，且核心系统中没有它们尚未完成的调用。")})
}

package auditcmd

// This file has the commands that delete expired data, and the check of a deletion order for the offline verifiers.

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"os"
	"strconv"
	"strings"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/trust"
)

// RetentionCommands are the commands of gateway retention.
type RetentionCommands struct {
	Plan   retentionPlan   `cmd:"" help:"Show which archives and identities have expired. It deletes nothing."`
	Delete retentionDelete `cmd:"" help:"Permanently delete what has expired (two security officers)."`
	Status retentionStatus `cmd:"" help:"Show the progress of the last deletion on each node and backup store."`
}

type retentionPlan struct{ cli.RemoteList }

// Run prints what an order would delete.
func (r *retentionPlan) Run(ctx context.Context, p *cli.Program) error {
	plan, err := cli.GetAnswer[admin.DeletionPlan](ctx, p, r.Remote, admin.RetentionPath+"/plan")
	switch {
	case err != nil:
		return err
	case r.WantsJSON() || plan.Summary == nil:
		return p.EncodeJSON(plan)
	}
	err = p.Print("%[1]s 之前的数据已过期 / data from before %[1]s has expired\n", date.Of(plan.Before))
	for _, fact := range plan.Summary.Facts {
		err = errors.Join(err, p.Print("  %s\n", p.Out.SayBoth(fact)))
	}
	return errors.Join(err, p.Print("尚未删除任何数据。如需删除 / nothing was deleted. To delete it, run: gateway retention delete\n"))
}

type retentionDelete struct{ cli.RemoteAct }

// Run proposes the order.
func (r *retentionDelete) Run(ctx context.Context, p *cli.Program) error {
	ordered := p.Out.Text("已下达删除指令，进度见 / the deletion is ordered. For its progress, run: gateway retention status ")
	return r.PostAct(ctx, p, admin.RetentionPath+"/delete", nil, ordered+r.Remote.NodeFlag())
}

type retentionStatus struct{ cli.RemoteList }

// Run prints the setting and the last deletion. Error: ErrDoubtful while the deletion is unfinished.
func (r *retentionStatus) Run(ctx context.Context, p *cli.Program) error {
	status, err := cli.GetAnswer[admin.Retention](ctx, p, r.Remote, admin.RetentionPath)
	if err != nil {
		return err
	}
	if r.WantsJSON() {
		err = p.EncodeJSON(status)
	} else {
		err = p.Print("%s", describeRetention(p.Out, status))
	}
	if err == nil && status.Deletion != nil && !status.Deletion.Done {
		return cli.DoubtErrorf("删除尚未完成 / the deletion is not finished: see docs/operations/evidence.md")
	}
	return err
}

func describeRetention(v cli.Voice, status admin.Retention) string {
	text := v.Text("保存期限：永久 / retention period: unlimited\n")
	if status.Years > 0 {
		text = v.Sprintf("保存期限：%[1]d 年 / retention period: %[1]d years\n", status.Years)
	}
	if status.Offloaded > 0 {
		text += v.Sprintf("第 %[1]d 号及以前的支付归档已转存 / payment archives up to %[1]d are offloaded\n", status.Offloaded)
	}
	d := status.Deletion
	if d == nil {
		return text + v.Text("从未删除 / nothing was ever deleted\n")
	}
	officers := cmp.Or(strings.Trim(strings.Join(d.Officers, " + "), " +"), v.Text("未登录 / not signed in"))
	identities := v.Text("进行中 / in progress")
	if d.Finished != nil {
		identities = v.Text("已完成 / finished")
	}
	text += v.Sprintf("最近的指令 / last order: %s, %s\n删除此日之前的数据 / deletes data from before: %s\n"+
		"删除至 / deleted up to: 支付归档 payment archive %d, 证据归档 evidence archive %d, 审计记录 audit line %d\n"+
		"身份信息 / identities: %d, 授权 / grants: %d (%s)\n", cli.BeijingTime(d.Ordered), officers,
		date.Of(d.Before), d.Through.Payments, d.Through.Evidence, d.Through.Audit, d.Persons, d.Grants, identities)
	rows, details := [][]string{v.Headings("位置 PLACE", "状态 STATE", "剩余文件 FILES LEFT", "较早的备份 OLDER BACKUPS")}, []string{""}
	for _, place := range d.Places {
		backups := "-"
		if place.Store {
			backups = strconv.Itoa(place.Backups)
		}
		rows = append(rows, []string{place.Name, place.State, strconv.Itoa(place.Left), backups})
		if place.Problem != "" {
			lines := append([]string{place.Name + ": " + v.SayJoined(place.Problem)}, place.Files...)
			details = append(details, strings.Join(lines, "\n  ")+"\n")
		}
	}
	return text + cli.FormatTable(rows) + strings.Join(details, "")
}

// printDeletion says who authorized the absence of the first archives. The order may be nil.
func printDeletion(p *cli.Program, o *archive.DeletionOrder, through uint64) error {
	if o == nil || through == 0 {
		return nil
	}
	signature := p.Out.Text("the region's signature is valid / 统筹区签名有效")
	return p.Print("numbers 1 to %[1]d were deleted by the order of %[2]q and %[3]q on %[4]s "+
		"/ 第 1 至 %[1]d 号已按 %[2]q 和 %[3]q 于 %[4]s 下达的指令删除: %[5]s\n",
		through, o.Officers[0], o.Officers[1], cli.BeijingTime(o.Ordered), signature)
}

// checkAuditDeletion verifies and prints the order in a folder of audit archives, if it has one.
func checkAuditDeletion(
	p *cli.Program, path string, r *archive.AuditReport, directories []*federation.Directory,
) error {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return err
	}
	o, err := archive.ReadDeletion(path)
	if o == nil {
		return err
	}
	err = cli.Errorf("%w: it belongs to another region / 属于其他统筹区", archive.ErrDeletion)
	for _, d := range directories {
		if o.Region == r.Region && err != nil {
			err = o.Verify(trust.NewChecker(), d)
		}
	}
	if err = cmp.Or(err, o.Audit.CheckStart(r.First, hex.EncodeToString(r.Before[:]))); err != nil {
		return cli.RefusedErrorf("%s: %w", archive.DeletionName, err)
	}
	return printDeletion(p, o, o.Audit.Through)
}

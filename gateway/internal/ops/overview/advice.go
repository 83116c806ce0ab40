package overview

// This file derives findings from the directory and the open work. A node reports them in its status and its Report.

import (
	"fmt"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// AdviseRoots warns of a node that accepts a directory with one signature.
func AdviseRoots(node string, threshold, roots int) []admin.Finding {
	if threshold != 1 {
		return nil
	}
	return []admin.Finding{fitness.Export(node, "roots", fitness.JudgeThreshold(threshold).Show(fmt.Sprint("1/", roots)))}
}

// ListOwnKeys returns the region's listed keys that are valid or will be.
func ListOwnKeys(in ledger.InForce, now time.Time) []admin.OwnKey {
	if in.Directory == nil {
		return nil
	}
	var out []admin.OwnKey
	self, listed := in.Directory.Member(in.Self)
	if !listed {
		return nil
	}
	for _, k := range self.Keys {
		if !k.Revoked && now.Before(k.NotAfter) {
			out = append(out, admin.OwnKey{ID: k.ID, NotBefore: k.NotBefore})
		}
	}
	return out
}

// JudgeOwnKeys fails if the region has no valid key for its peers.
func JudgeOwnKeys(in ledger.InForce, now time.Time) []admin.Finding {
	id := in.FindEndedKey(now, federation.UseSign, federation.UseSeal)
	if id == "" {
		return nil
	}
	return []admin.Finding{{
		Step: "keys", Failed: true, Seen: id,
		What: say("the region's key has expired or was revoked, so payments with other regions fail",
			"本统筹区的密钥已过期或被吊销，无法跨区支付"),
		Fix: say("Renew the region's keys. See docs/operations/keys.md.", "请换发统筹区密钥，见 docs/operations/keys.md。"),
	}}
}

// AdviseClearing returns warnings about what the directory lacks for clearing. None of them stops a payment.
func AdviseClearing(in ledger.InForce) []admin.Finding {
	d := in.Directory
	if d == nil || d.HasLeft(in.Self) || len(d.Members()) == 1 {
		return nil
	}
	var out []admin.Finding
	if _, epoch := d.Center(); epoch == 0 && d.HasInbox(in.Self) {
		out = append(out, admin.Finding{
			Step: "clearing", What: say("the directory names no clearing center", "目录未指定清算中心"),
			Fix: say("One absent region can delay a round. Ask the federation authority to change over to a center. "+
				"See docs/operations/clearing.md.",
				"一个统筹区缺席即可拖延清算批次。建议请联盟办公室切换到清算中心，见 docs/operations/clearing.md。"),
		})
	}
	if m, listed := d.Member(in.Self); listed && m.BankAccount().Number == "" {
		out = append(out, admin.Finding{
			Step: "clearing",
			What: say("the directory has no bank account for this region", "目录中没有本统筹区的银行账户"),
			Fix: say("Payment lists and bank statements need it. Ask the federation authority to add it with "+
				"gateway directory alias.",
				"付款清单和对账单匹配需要该账户。请联盟办公室用 gateway directory alias 补录。"),
		})
	}
	return out
}

// JudgeWork judges a list of alarms and overdue items. Notices and approval requests hold no money.
func JudgeWork(work admin.Work) []admin.Finding {
	alarms, stuck, other := map[string]int{}, map[string]int{}, map[string]int{}
	for i := range work.Items {
		switch item := &work.Items[i]; item.Kind {
		case admin.KindAlarm:
			alarms[item.State]++
		case "notice", "act":
			other[item.Kind]++
		default:
			stuck[item.Kind+" "+item.Next.Code]++
		}
	}
	var out []admin.Finding
	add := func(counts map[string]int, failed bool, en, zh, command string) {
		var seen []string
		for _, kind := range lists.Keys(counts) {
			seen = append(seen, fmt.Sprint(counts[kind], " ", kind))
		}
		if work.More {
			seen = append(seen, "…")
		}
		if len(counts) > 0 {
			out = append(out, admin.Finding{
				Step: admin.StepMoney, Failed: failed, What: admin.Words{ZH: zh, EN: en}, Seen: strings.Join(seen, ", "),
				Fix: admin.Words{ZH: "请执行 " + command + "。", EN: "Run " + command + "."},
			})
		}
	}
	add(alarms, true, "money alarms are open", "有资金告警未处理", "gateway alarms list")
	add(stuck, true, "money is stuck in overdue work", "有资金滞留在逾期业务中", "gateway payment stuck --overdue")
	add(other, false, "notices or approvals are overdue", "有通知或审批已逾期", "gateway payment stuck --overdue")
	return out
}

package upkeep

// This file reports what needs a person, in the status and as a metric.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/telemetry"
)

// holdersWanted lets the region lose one recovery key.
const holdersWanted = 3

// The troubles, which are the values of the metric's label.
const (
	troubleTarget       = "target"
	troubleKit          = "kit"
	troubleHolders      = "recovery_keys"
	troubleSharing      = "distribution"
	troubleVerification = "verification"
	troubleOverdue      = "verification_overdue"
	troubleRing         = "key_ring"
	troubleCheckpoint   = "checkpoint"
	troubleRotation     = "rotation"
	troubleRenewal      = "renewal"
	troubleUnlisted     = "renewal_overdue"
	troubleReport       = "report"
	troubleUnrequested  = "unrequested"
	troubleVetoed       = "vetoed"
	troubleWithdrawn    = "withdrawn"
	troublePlatformKey  = "platform_key"
)

// advice has the finding of each trouble, without its details.
var advice = map[string]finding.Finding{
	troubleTarget: finding.Fail("the upkeep has no backup target, so no key can be replaced",
		"自动维护没有备份位置，无法更换密钥").
		Fix("Set backup.target on every node.", "请在每个节点上设置 backup.target。"),
	troubleKit: finding.Fail("the keys in the backup are missing or outdated",
		"备份中的密钥缺失或已过时").
		Fix("Fix the cause. The leader retries automatically.",
			"请排除原因，主节点会自动重试。"),
	troubleHolders: finding.Warn("the region has fewer than three recovery keys",
		"本统筹区的恢复密钥少于三把").
		Fix("Add a third officer, or let an officer without a recovery key run gateway operators enroll --officer and "+
			"propose that card with gateway operators add.",
			"请添加第三名安全管理员，或由没有恢复密钥的安全管理员执行 gateway operators enroll --officer，再用 gateway operators add 提交该登记卡。"),
	troubleSharing: finding.Warn("keys cannot be sent to a node", "无法向节点分发密钥").
		Fix("Check that the node is running and can write to its key folder or module. See docs/operations/keys.md.",
			"请确认该节点正在运行，且能写入其密钥目录或密钥模块。见 docs/operations/keys.zh-CN.md。"),
	troubleVerification: finding.Fail("the backup failed its verification", "备份未通过校验").
		Fix("Repair it as docs/operations/backup.md describes. The verification is repeated every hour.",
			"请按 docs/operations/backup.zh-CN.md 修复。校验每小时重复一次。"),
	troubleOverdue: finding.Warn("the weekly verification of the backup is overdue",
		"每周的备份校验已逾期").
		Fix("Run gateway backup verify, and check the followers' logs.",
			"请执行 gateway backup verify，并查看从节点的日志。"),
	troubleRing: finding.Fail("a node's key folder failed its verification", "节点的密钥目录未通过校验").
		Fix("Run gateway keys verify there, and replace the node if its keys are corrupted.",
			"请在该节点执行 gateway keys verify；如密钥已损坏，请替换该节点。"),
	troubleCheckpoint: finding.Warn("today's audit checkpoint is not in the backup target",
		"今日的审计检查点尚未存入备份位置").
		Fix("Check the backup target.", "请检查备份位置。"),
	troubleRotation: finding.Warn("a key rotation is stalled", "密钥轮换停滞").
		Fix("Fix the cause. The rotation then continues.", "请排除原因，之后轮换会继续。"),
	troubleRenewal: finding.Warn("the renewal of the region's keys is stalled", "本统筹区的密钥换发停滞").
		Fix("Fix the cause. The renewal then continues.", "请排除原因，之后换发会继续。"),
	troubleUnlisted: finding.Warn("the directory does not list the renewed keys yet",
		"成员目录尚未列入换发的密钥").
		Fix("Ask the federation authority to run gateway office renew.",
			"请联盟办公室执行 gateway office renew。"),
	troubleReport: finding.Warn("a renewal or a veto cannot be sent to the federation authority",
		"换发申请或否决无法送达联盟办公室").
		Fix("Ask the federation authority to check its Kafka inbox, or send it the file of gateway keys renew --out FILE.",
			"请联盟办公室检查其 Kafka 收件箱，或向其发送 gateway keys renew --out FILE 生成的文件。"),
	troubleUnrequested: finding.Fail("the directory lists keys that this region did not request",
		"成员目录列有本统筹区未申请的密钥").
		Fix("The region's signing key may be stolen. Veto them with gateway keys veto, and call the federation authority.",
			"本统筹区的签名密钥可能已被盗。请用 gateway keys veto 否决这些密钥，并致电联盟办公室。"),
	troublePlatformKey: finding.Warn("platforms of the national convention need the region's next public key",
		"使用国家规范的平台需要本统筹区的下一个公钥").
		Fix("Give them the key and its start time. Responses are signed with it from then on.",
			"请把该公钥及其启用时间告知这些平台。此后响应将用该密钥签名。"),
	troubleWithdrawn: finding.Fail("the directory revokes a renewed key that this region did not veto",
		"成员目录吊销了本统筹区未否决的换发密钥").
		Fix("Call the federation authority. If it has received a veto, the region's signing key may be stolen. "+
			"Otherwise confirm the revocation with gateway keys veto.",
			"请致电联盟办公室。如其收到过否决，本统筹区的签名密钥可能已被盗；否则请用 gateway keys veto 确认该吊销。"),
	troubleVetoed: finding.Fail("vetoed keys are not revoked yet", "已否决的密钥尚未吊销").
		Fix("Call the federation authority. It must publish the revocation before the keys become valid.",
			"请致电联盟办公室。须在密钥生效之前发布吊销。"),
}

// ListTroubles returns the values of the metric's label.
func ListTroubles() []string { return lists.Keys(advice) }

// findTroubles returns the details of each trouble. It contacts nobody.
func (k *Keeper) findTroubles() map[string]string {
	in, now := k.Ledger.InForce(), k.Now()
	if in.Upkeep == nil || !k.MayWrite() {
		return nil
	}
	found, u := k.findFailedTasks(now), in.Upkeep
	if keys, err := leader.ReadOwnState(k.Log, k.Ledger, ledger.View.RecoveryKeys); err == nil &&
		len(keys) < holdersWanted {
		found[troubleHolders] = fmt.Sprint(len(keys))
	}
	switch v := &u.Verification; {
	case k.Target == nil:
		found[troubleTarget] = ""
	case v.Problem != "":
		found[troubleVerification] = v.Problem
	case min(now.Sub(u.Since), now.Sub(v.At)) > verifyOverdue:
		found[troubleOverdue] = ""
	}
	if r := &u.Renewal; StageOf(&in) == admin.RenewalRequested && now.Sub(r.Ordered) > answerDue {
		found[troubleUnlisted] = r.Ordered.Format(time.DateOnly)
	}
	if ids := slices.DeleteFunc(k.listUnrequested(), u.IsVetoed); len(ids) > 0 {
		found[troubleUnrequested] = strings.Join(ids, " ")
	}
	if ids := listVetoedLive(&in, now); len(ids) > 0 {
		found[troubleVetoed] = strings.Join(ids, " ")
	}
	if ids := listWithdrawn(&in, now); len(ids) > 0 {
		found[troubleWithdrawn] = strings.Join(ids, " ")
	}
	if next := describeNextKey(&in, k.Ring, now); next != "" {
		found[troublePlatformKey] = next
	}
	return found
}

func (k *Keeper) findFailedTasks(now time.Time) map[string]string {
	found, leads := map[string]string{}, leader.Leads(k.Log)
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, t := range k.tasks {
		isReported := t.what != "" && t.err != nil && !errors.Is(t.err, errOutage)
		if isReported && (leads || !t.leads) && (!isWait(t.err) || now.Sub(t.since) > stalledAfter) {
			found[t.what] = strings.ReplaceAll(t.err.Error(), "\n", "; ")
		}
	}
	return found
}

// ListFindings returns what this node knows to need a person. Only the leader knows about its own tasks.
func (k *Keeper) ListFindings() []admin.Finding {
	var out []admin.Finding
	for what, seen := range k.findTroubles() {
		out = append(out, fitness.Export("", "upkeep", advice[what].Show(seen)))
	}
	slices.SortFunc(out, func(a, b admin.Finding) int { return strings.Compare(a.What.EN, b.What.EN) })
	return out
}

func (k *Keeper) registerMetrics() error {
	set := telemetry.NewMetricSet(k.Registerer)
	k.troubles = set.GaugeVec("gongji_upkeep_trouble",
		"1 for each part of the upkeep that needs a person. gateway status has the details. Absent when there is none.",
		"what")
	return set.Err()
}

func (k *Keeper) showTroubles() {
	found := k.findTroubles()
	for what := range advice {
		if _, has := found[what]; has {
			k.troubles.WithLabelValues(what).Set(1)
		} else {
			k.troubles.DeleteLabelValues(what)
		}
	}
}

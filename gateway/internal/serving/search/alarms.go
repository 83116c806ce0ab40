package search

// This file explains money alarms: what has happened, and what operators do next.

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

// alarmText explains one kind of alarm. In command, {id} stands for the alarm's id, and {period} for what follows the
// slash in it.
type alarmText struct{ whyZH, whyEN, whatZH, whatEN, command string }

const (
	showPayment  = "gateway payment show {id} --reason TEXT"
	showClearing = "gateway clearing show"
)

var alarmTexts = map[string]alarmText{
	ledger.AlarmShortfall: {
		"短款：实际扣款少于医院确认的金额。", "The captured amount is less than the amount that the hospital confirmed.",
		"与共济人参保地商定差额由谁承担，再用 gateway clearing settle 登记。",
		"Agree with the payer's region who bears the difference, then record that with gateway clearing settle.",
		showPayment,
	},
	ledger.AlarmCaptureFailed: {
		"已向就医地承诺的款项未能从共济人账户扣除。",
		"Money that was promised to the visit region could not be debited from the payer's account.",
		"查明核心系统拒绝扣款的原因，与就医地商定差额由谁承担，再用 gateway clearing settle 登记。",
		"Find out why the core system rejected the capture. Agree with the visit region who bears the difference, " +
			"then record that with gateway clearing settle.",
		showPayment,
	},
	ledger.AlarmClaim: {
		"因短款或强制解冻，一方统筹区对另一方有应收款。",
		"One region has a claim against another after a shortfall or a forced release.",
		"与对方商定支付或放弃该款项，再用 gateway clearing settle 登记。",
		"Agree with the other region whether the claim is paid or waived, then record that with gateway clearing settle.",
		showPayment,
	},
	ledger.AlarmCoreWon: {
		"支付已取消或已过期，但核心系统已扣款。", "The core system debited the account although the payment was canceled or had expired.",
		"由就医地的医院平台对该笔支付发起退费；如以其他方式结清，请用 gateway clearing settle 登记。",
		"Ask the hospital's platform in the visit region to refund the payment. If the money is settled in another way, " +
			"record that with gateway clearing settle.",
		showPayment,
	},
	ledger.AlarmHoldForgotten: {
		"核心系统中该笔冻结仍未了结，但网关没有其记录或已将其结束。",
		"This hold is still open in the core system, but the gateway has no record of it or has already closed it.",
		"向就医地核实该笔支付是否已确认，再在核心系统中扣款或解冻。",
		"Ask the visit region whether the payment was confirmed, then capture or release the hold in the core system.", "",
	},
	ledger.AlarmLimitUncovered: {
		"核心系统冻结的金额少于该授权剩余的虚拟额度。", "The core system holds less than the remaining virtual limit of this grant.",
		"告知共济人该授权下的支付可能不足额。网关至少每小时重试冻结一次。",
		"Notify the payer that this grant may not cover payments in full. The gateway retries the hold at least hourly.", "",
	},
	ledger.AlarmGrantsEnding: {
		"每日核查将终止的共济关系异常多，已停止终止。告警编号为日期和数量。",
		"The daily check would end unusually many grants, so it has stopped ending them. The alarm's ID shows the day and " +
			"their number.",
		"请先核实并更正核心系统中的参保状态。处理本告警后网关将重新核查，并永久终止仍未参保人员的共济关系。",
		"First verify the insurance statuses in the core system, and correct them. When you resolve this alarm, the check " +
			"runs again and permanently ends the grants of those who are still not insured.", "",
	},
	ledger.AlarmPremiumUndecided: {
		"保费已扣款，但核心系统尚未确认是否已登记。", "A premium was debited, but the core system has not confirmed its registration.",
		"恢复核心系统，再核实保费已登记或已退回。",
		"Restore the core system, then check that the premium was registered or refunded.", showPayment,
	},
	ledger.AlarmPremiumOwed: {
		"保费已登记但未扣款，或登记被拒且退费失败。",
		"A premium was registered but not debited, or it was rejected and its refund failed.",
		"与税务部门及共济人参保地核对，补收或退回该款项。",
		"Check with the tax office and the payer's region, then collect or return the money.", showPayment,
	},
	ledger.AlarmPremiumTwice: {
		"同一保费被扣缴两次。", "Two payments have paid the same premium.",
		"请联系税务部门退回其中一笔。", "Ask the tax office to refund one of them.", showPayment,
	},
	ledger.AlarmPremiumPartial: {
		"该笔支付只缴纳了部分保费，代缴委托因此暂停。", "This payment covered only part of a premium, so the person's mandate is waiting.",
		"向税务部门核实余款是否已缴。如未缴，请其补收，或全额退回该笔支付以便代缴。",
		"Ask the tax office whether the remainder is paid. If not, ask it to collect the remainder, or refund the " +
			"payment in full so that the mandate pays the premium.",
		showPayment,
	},
	ledger.AlarmQuotaExceeded: {
		"登记证件号码变更之前，该共济人在新旧两个号码下合计使用的金额超出了年度额度。",
		"Before a new identity number was entered, this grant's payer used more than the annual quota under both numbers.",
		"请共济人撤销尚有余额的医保钱包，或办理退费，或认可超出的金额。",
		"Ask the payer to revoke an unspent wallet, have a payment refunded, or accept the excess.",
		"",
	},
	ledger.AlarmPremiumClaimed: {
		"某统筹区称该年度保费已在使用人的原参保地缴纳，因此不再向其他统筹区的共济人扣款。",
		"A region says that this year's premium was paid at the person's earlier home, so payers in other " +
			"regions are not charged.",
		"向原参保地核实。如未缴纳或已退费，请通知参保人直接向税务部门缴纳。",
		"Ask the earlier home. If the premium is unpaid or refunded, tell the person to pay the tax office directly.",
		showPayment,
	},
	ledger.AlarmPremiumLost: {
		"对方统筹区从备份恢复后丢失了该笔保费支付，该保费仍被其占用。",
		"The other region lost this payment in a restore, and it still blocks the person's premium.",
		"向共济人参保地核实是否已扣款。如未扣款，请通知参保人直接向税务部门缴纳本年度保费。",
		"Ask the payer's region whether the account was debited. If not, tell the person to pay this year's premium " +
			"directly to the tax office.",
		showPayment,
	},
	ledger.AlarmPremiumRefunded: {
		"保费已退回，但核心系统中仍登记为已缴。", "A premium was refunded, but the core system still lists it as paid.",
		"请在核心系统中撤销该登记。告警处理后，网关重新以核心系统为准。",
		"Withdraw the registration in the core system. After you resolve this alarm, the gateway relies on the core " +
			"system's records again.",
		showPayment,
	},
	ledger.AlarmRefundWaits: {
		"一笔退费曾等待超过 15 分钟。", "A refund was delayed by more than 15 minutes.",
		"恢复共济人参保地的网关或核心系统，再核实退费已完成。网关会自动重试。",
		"Restore the gateway or core system of the payer's region, then check that the refund is complete. The gateway " +
			"retries it automatically.",
		showPayment,
	},
	ledger.AlarmArchiveNeeded: {
		"一笔退费或其他消息正在等待无法读取的支付归档。", "A refund or another message waits for a payment archive that cannot be read.",
		"请从其他节点或备份恢复该支付归档。网关会自动继续处理并解除本告警。",
		"Restore the payment archive from another node or a backup. The gateway then continues and resolves this alarm.",
		showPayment,
	},
	ledger.AlarmRefundFailed: {
		"退费失败，款项未退回共济人账户。", "A refund failed, so the money was not returned to the payer's account.",
		"请共济人参保地排除原因，再由医院平台重新发起退费。",
		"Ask the payer's region to fix the cause, then ask the hospital's platform to request the refund again.",
		showPayment,
	},
	ledger.AlarmRoundDropped: {
		"该清算批次已被放弃，之后又被提交。", "This clearing round was dropped and later submitted anyway.",
		"请勿付款。向发起方核实原因，并报告联盟办公室。",
		"Do not pay. Ask the organizing region for the reason, and report it to the federation authority.", showClearing,
	},
	ledger.AlarmRoundOverlaps: {
		"该清算批次包含已清算的业务日。", "This clearing round covers days that are already cleared.",
		"请勿付款。与先前的批次核对，并联系发起方。",
		"Do not pay. Compare it with the earlier round, and contact the organizing region.", showClearing,
	},
	ledger.AlarmRoundUnverified: {
		"该清算批次的签名无法验证。", "The signatures of this clearing round cannot be verified.",
		"请勿付款。核对目录版本及密钥是否已吊销，并联系发起方。",
		"Do not pay. Check the directory for missing or revoked keys, and contact the organizing region.", showClearing,
	},
	ledger.AlarmRoundDisputed: {
		"该清算批次未得到全部参与方的认可。", "Not all parties of this clearing round accept it.",
		"请勿付款。与其他参与方商定后，执行 gateway clearing accept 或 gateway clearing reject。",
		"Do not pay. Agree with the other parties, then run gateway clearing accept or gateway clearing reject.",
		showClearing,
	},
	ledger.AlarmRoundStalled: {
		"该清算批次两小时后仍未获得全部参与方的确认。", "Not all parties have confirmed this clearing round within two hours.",
		"请勿付款。联系未确认的统筹区。如其无法恢复，与其他各方商定后执行 gateway clearing reject。",
		"Do not pay. Contact the regions that have not confirmed it. If they cannot return, agree with the other parties " +
			"and run gateway clearing reject.",
		showClearing,
	},
	ledger.AlarmTransferLate: {
		"该清算批次的转账未按时确认。", "A transfer of this clearing round was not confirmed in time.",
		"向财务部门及对方核实是否已付款，再执行 gateway clearing confirm。",
		"Ask the finance office and the other region whether it was paid, then run gateway clearing confirm.",
		showClearing,
	},
	ledger.AlarmSettlementDiffers: {
		"双方对该异常项的了结方式不一致。", "The two regions have settled this irregular item differently.",
		"与对方核实款项是否已付，由有误一方再次执行 gateway clearing settle。",
		"Check with the other region whether it was paid. The region with the wrong record then runs gateway clearing " +
			"settle again.",
		showClearing,
	},
	ledger.AlarmClearingLate: {
		"与对方的该月清算未按时完成。", "This month was not cleared with the other region on time.",
		"查看未清算的业务日，将其关账后执行 gateway clearing run。",
		"Find the days that are not cleared, close them, and then run gateway clearing run.",
		showClearing + " --month {period}",
	},
	ledger.AlarmDayDisputed: {
		"该业务日与对方存在差异，需要人工处理。", "This business day has a difference that operators must resolve.",
		"查看差异，与对方商定以哪一方的记录为准。",
		"Review the difference, and agree with the other region which record is correct.",
		"gateway reconcile show --day {period}",
	},
	ledger.AlarmUnattributed: {
		"该笔冻结已重建，但共济人不明或其账户余额不足，因此未计入任何明细。它可能已用掉的钱包资金暂不可用。",
		"This hold was recovered, but its payer is unknown or has an insufficient balance. It is in no statement, and " +
			"wallet money that it may have spent is withheld.",
		"请平台重新发送丢失时段内的授权和支付请求。如告警仍在，请向平台索取原响应中的 grant_id（或共济人为替代它而建立的授权编号），再由两名操作员执行 gateway recovery attribute。",
		"Ask the platforms to send the grants and payments of the lost interval again. If the alarm remains, ask for the " +
			"grant_id in the payment's original response, or for the grant that the payer has created in its place. Then " +
			"two operators run gateway recovery attribute.",
		showPayment,
	},
	ledger.AlarmRecoveryIncomplete: {
		"重建的支付或冻结可能与平台当时得到的结果不一致。",
		"This recovered payment or hold may differ from the response that the platform received.",
		"与医院的记录核对。多扣的款项由医院平台发起退费，不足部分与对方统筹区商定。",
		"Compare it with the hospital's record. Ask the platform to refund any excess, and agree with the other region " +
			"how to settle any missing amount.",
		showPayment,
	},
	ledger.AlarmPossibleDuplicate: {
		"有请求与这笔重建的支付或退费相似，已被拒绝。",
		"Requests are rejected because they resemble this recovered payment or refund.",
		"向医院核实是否为同一笔业务。如是，请其采用重建的记录，退费还须以 same 为原因关闭告警；如否，请关闭告警，再由其使用新的请求号办理。",
		"Ask the hospital whether it is the same bill or refund. If so, the hospital should use the recovered one, and " +
			"for a refund you resolve this alarm with the reason \"same\". If " +
			"not, resolve this alarm and ask the hospital to send the request with a new request ID.",
		showPayment,
	},
	ledger.AlarmNodeDiverged: {
		"某节点的状态与多数节点不一致。告警编号给出该节点和一个时段（UTC），该时段内对支付、退费和授权的响应可能有误。",
		"A node's state differed from the majority's. The alarm's ID names the node and an interval (UTC). Responses " +
			"about payments, refunds and grants in that interval may be wrong.",
		"请各平台重新查询该时段的请求，并与当时收到的响应核对。不要清空任何节点，见 docs/damaged-disk.zh-CN.md。",
		"Ask the platforms to query their requests of that interval again, and to compare the results with the responses " +
			"that they received. Do not wipe any node. See docs/damaged-disk.md.", "",
	},
	ledger.AlarmPaidTwice: {
		"这笔重建的支付与之后的另一笔支付来自同一请求，或两笔合计超过了账单的个人负担金额。",
		"This recovered payment has the same request as a later payment, or the two together exceed their bill.",
		"请医院平台对其中一笔退回多付的金额。", "Ask the hospital's platform to refund the excess of one of them.", showPayment,
	},
	ledger.AlarmEvidenceRejected: {
		"恢复处理中，对方返回的消息无效或不完整，这些消息未被采用。",
		"During the recovery, a peer returned invalid or incomplete messages. They were not used.",
		"确认与对方的差异之前，请先与医院的记录核对，并报告联盟办公室。",
		"Check that peer's differences against the hospitals' records before you accept them, and report the problem to " +
			"the federation authority.",
		"gateway recovery show",
	},
}

func findAlarmText(what string) alarmText {
	return cmp.Or(alarmTexts[what], alarmText{
		"网关发现资金异常：" + what + "。", "The gateway found a problem with money: " + what + ".",
		"请在 docs/operations/alarms.zh-CN.md 中查阅该类告警，核实资金后再付款。",
		"Look up this kind of alarm in docs/operations/alarms.md, and check the money before you pay anything.", "",
	})
}

// DescribeAlarm explains an alarm. An open one has a next step.
func (j Judge) DescribeAlarm(a *ledger.AlarmRecord) admin.Alarm {
	text := findAlarmText(a.What)
	out := admin.Alarm{
		What: a.What, ID: a.ID, Peer: string(a.Peer), Raised: a.Raised, Resolved: a.Resolved, By: a.By, Reason: a.Reason,
		Cause: admin.Words{ZH: text.whyZH, EN: text.whyEN},
	}
	if a.Amount > 0 {
		out.Amount = a.Amount.String()
	}
	if a.Peer != "" {
		out.Cause = joinWords(out.Cause, say("对方统筹区：%s。", "The other region is %s.", out.Peer))
	}
	if !a.IsOpen() {
		return out
	}
	s := j.newStep(admin.KindAlarm, j.Self, a.Raised.Add(personWithin))
	s.Code, s.Cause, s.What = a.What, out.Cause, joinWords(admin.Words{ZH: text.whatZH, EN: text.whatEN}, s.What)
	_, period, _ := strings.Cut(a.ID, "/")
	s.Command = strings.NewReplacer("{id}", quoteWord(a.ID), "{period}", quoteWord(period)).Replace(text.command)
	if a.What == ledger.AlarmUnattributed {
		s.Settle = "gateway recovery attribute " + quoteWord(a.ID) + " GRANT"
	}
	s.Offers = []admin.Offer{{
		Act: "resolve_alarm", Label: say("标记为已处理", "Resolve"),
		Path:    "/admin/v1/alarms/" + url.PathEscape(a.What) + "/" + url.PathEscape(a.ID) + "/resolve",
		Command: "gateway alarms resolve " + quoteWord(a.What) + " " + quoteWord(a.ID),
	}}
	out.Next = s
	return out
}

// ListAlarms lists the open alarms, oldest first.
func (j Judge) ListAlarms(v ledger.View) (admin.Work, error) {
	w := &workList{Judge: j, view: v, out: admin.Work{Items: []admin.WorkItem{}}}
	err := w.addAlarms()
	return w.out, err
}

// addAlarms gives each kind of alarm its own room, so that many of one kind cannot hide another.
func (w *workList) addAlarms() error {
	var err error
	seen := map[string]int{}
	w.view.VisitOpenAlarms(func(name ledger.Alarm) bool {
		w.out.Alarms++
		if seen[name.What]++; seen[name.What] > itemsMax {
			w.out.Total, w.out.More = w.out.Total+1, true
			return w.out.Alarms < openMax
		}
		var more bool
		more, err = w.addAlarmItem(name)
		return more
	})
	return err
}

// addAlarmItem adds an open alarm, and reports whether more can be looked at.
func (w *workList) addAlarmItem(name ledger.Alarm) (bool, error) {
	stored, err := w.view.Alarm(name.What, name.ID)
	if stored == nil {
		return err == nil, err
	}
	a, err := w.ExplainAlarm(w.view, stored)
	if err != nil {
		return false, err
	}
	return w.addItem(admin.WorkItem{
		Kind: admin.KindAlarm, ID: a.ID, PaymentID: PaymentOf(a.ID), State: a.What, Peer: a.Peer, Amount: a.Amount,
		Since: a.Raised,
	}, a.Next), nil
}

// AddAlarms makes this region's open alarm or irregular item the next step of its payment, unless the payment waits
// for somebody. A shortfall that has neither needs no further step once its alarm is resolved.
func (j Judge) AddAlarms(v ledger.View, cases []admin.Case) error {
	open, seen := map[string]ledger.Alarm{}, 0
	v.VisitOpenAlarms(func(a ledger.Alarm) bool {
		id := PaymentOf(a.ID)
		open[id] = cmp.Or(open[id], a)
		seen++
		return seen < openMax
	})
	ended := []string{
		ledger.AlarmShortfall, ledger.AlarmRefundFailed, "notice_failing", "under_way", causeReleaseUnconfirmed,
	}
	var all error
	for i := range cases {
		c := &cases[i]
		if c.Next != nil && !slices.Contains(ended, c.Next.Code) {
			continue
		}
		all = errors.Join(all, j.addAlarm(v, c, open[c.PaymentID]))
	}
	return all
}

// addAlarm sets the next step of one payment. The name is empty if the payment has no open alarm.
func (j Judge) addAlarm(v ledger.View, c *admin.Case, name ledger.Alarm) error {
	if name.ID == "" {
		item, err := v.FindOpenIrregular(c.PaymentID, func(*ledger.Irregular) bool { return true })
		if item != nil {
			c.Next = j.judgeIrregular(item)
		}
		if err != nil || c.Next == nil || c.Next.Code != ledger.AlarmShortfall {
			return err
		}
		name = ledger.Alarm{What: ledger.AlarmShortfall, ID: c.PaymentID}
	}
	stored, err := v.Alarm(name.What, name.ID)
	if stored == nil {
		return err
	}
	a, err := j.ExplainAlarm(v, stored)
	c.Next = a.Next
	return err
}

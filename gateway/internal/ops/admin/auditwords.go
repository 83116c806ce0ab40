package admin

// This file describes the lines of the audit log in sentences.

import (
	"cmp"
	"regexp"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/auditlog"
)

// sentence has placeholders for the operator, the object and the attributes of a line.
type sentence struct{ zh, en string }

var placeholder = regexp.MustCompile(`\{[a-z_]+\}`)

// auditSentences has a sentence for each event, in the groups by which auditors filter.
var auditSentences = map[string]map[string]sentence{
	"access": {
		"login":               {"{operator} 已登录。", "{operator} logged in."},
		"logout":              {"{operator} 已退出。", "{operator} logged out."},
		"console_opened":      {"{operator} 打开了控制台。", "{operator} opened the console."},
		"session_expired":     {"{operator} 的会话已过期。", "The session of {operator} expired."},
		"login_refused":       {"一次登录被拒绝。", "A login was rejected."},
		"operator_locked_out": {"{operator} 因多次登录失败被锁定。", "{operator} was locked out after failed logins."},
		"operator_refused":    {"{operator} 的请求 {object} 被拒绝。", "{operator} was not allowed to call {object}."},
		"operator_act":        {"{operator} 调用了 {object}。", "{operator} called {object}."},
		"operator_put": {
			"{operator} 将 {object} 登记为 {role} 角色。", "{operator} enrolled {object} with the role {role}.",
		},
		"operator_state": {
			"{operator} 将操作员 {object} 的状态改为 {state}。", "{operator} set the status of operator {object} to {state}.",
		},
	},
	"reads": {
		"payments_read":  {"{operator} 按 {object} 查找了支付。", "{operator} searched payments for {object}."},
		"citizen_read":   {"{operator} 查看了参保人 {object}。", "{operator} viewed the citizen {object}."},
		"persons_opened": {"{operator} 查看了支付 {object} 中的完整身份。", "{operator} viewed the full identities in {object}."},
		"payments_told":  {"网关响应了统筹区 {object} 的支付查询。", "The gateway responded to a search by region {object}."},
		"operator_read":  {"{operator} 通过 {object} 查阅了记录。", "{operator} read records with {object}."},
		"evidence_read":  {"{operator} 读取了证据包。", "{operator} read an evidence bundle."},
		"evidence_opened": {
			"已导出 {subject} 的证据包，可用于核对身份。", "Evidence about {subject} was exported with the data that verifies identities.",
		},
		"supervision_read": {"平台 {platform} 读取了监管数据。", "Platform {platform} read the supervision feed."},
	},
	"approvals": {
		"act_proposed": {"{operator} 提请复核 {object}。", "{operator} requested approval for {object}."},
		"act_approved": {"{operator} 批准了 {first} 提请的 {object}。", "{operator} approved the request of {first} for {object}."},
		"act_rejected": {"{operator} 驳回了 {first} 提请的 {object}。", "{operator} rejected the request of {first} for {object}."},
		"act_expired":  {"{first} 提请的 {object} 无人复核，已过期。", "The request of {first} for {object} expired without approval."},
		"act_ended":    {"网关执行了已批准的 {object}。", "The gateway ran the approved request {object}."},
	},
	"payments": {
		"paused":           {"{operator} 暂停了统筹区 {object} 的新支付。", "{operator} paused new payments with region {object}."},
		"reopened":         {"{operator} 恢复了统筹区 {object} 的支付。", "{operator} reopened payments with region {object}."},
		"hold_asked_again": {"{operator} 就冻结 {object} 再次询问了就医地。", "{operator} queried the visit region about {object}."},
		"refund_retried":   {"{operator} 重试了退费 {object}。", "{operator} retried the refund {object}."},
		"force_release":    {"{operator} 强制解冻了 {object}。", "{operator} forced the release of {object}."},
		"alarm":            {"网关就 {id} 发出告警 {what}。", "The gateway raised the alarm {what} about {id}."},
		"alarm_resolved":   {"{operator} 关闭了告警 {object}。", "{operator} resolved the alarm {object}."},
		"notices_retried":  {"{operator} 重发了平台 {object} 的通知。", "{operator} retried the notices to platform {object}."},
		"bill_unchecked": {
			"归档不可用，账单 {bill} 未与已归档的支付比对。",
			"Bill {bill} was not compared with archived payments, because an archive was unavailable.",
		},
		"impersonation": {
			"一笔支付使用了不属于使用人 {beneficiary} 的就医凭证。",
			"A payment used a credential that does not belong to the beneficiary {beneficiary}.",
		},
		"standing_set":    {"{operator} 修改了 {object} 的参保状态。", "{operator} set the insurance status of {object}."},
		"people_imported": {"{operator} 导入了参保人（{object}）。", "{operator} imported insured persons ({object})."},
		"book_entries":    {"{operator} 登记了自 {object} 起的一批账务。", "{operator} posted account entries, starting with {object}."},
		"book_entry":      {"{operator} 登记了账务 {object}。", "{operator} posted the account entry {object}."},
		"life_event":      {"{operator} 登记了人员变动 {object}。", "{operator} entered the life event {object}."},
		"beneficiary_renumbered": {
			"授权 {object} 的使用人变更了证件号码。", "The beneficiary of grant {object} has a new identity number.",
		},
	},
	"clearing": {
		"day_closed":     {"与统筹区 {peer} 的 {day} 对账已完成。", "The business day {day} was closed with region {peer}."},
		"movement_moved": {"资金变动 {object} 已改记到另一个业务日。", "The movement {object} was moved to another business day."},
		"cut_off_corrected": {
			"与统筹区 {object} 的日切差异已更正。", "Differences at the end of a day were corrected with region {object}.",
		},
		"movements_accepted": {
			"{operator} 接受了与统筹区 {object} 的对账差异。", "{operator} accepted differing movements with region {object}.",
		},
		"round_cleared":   {"清算批次 {round} 已完成，净额 {net}。", "The clearing round {round} was completed. The net is {net}."},
		"round_refused":   {"统筹区 {peer} 的清算批次被拒绝。", "A clearing round from region {peer} was rejected."},
		"round_left_out":  {"统筹区 {peer} 未纳入本次清算。", "Region {peer} was left out of a clearing round."},
		"round_abandoned": {"清算批次 {round} 已放弃。", "The clearing round {round} was abandoned."},
		"round_accepted":  {"{operator} 接受了清算批次 {object}。", "{operator} accepted the clearing round {object}."},
		"round_rejected":  {"{operator} 驳回了清算批次 {object}。", "{operator} rejected the clearing round {object}."},
		"round_alone": {
			"{operator} 以批次 {object} 结清了已移除的开通对。", "{operator} cleared a removed pair with the round {object}.",
		},
		"transfer_paid":     {"{operator} 确认转账 {object} 已付款。", "{operator} confirmed that transfer {object} was paid."},
		"transfer_received": {"{operator} 确认转账 {object} 已到账。", "{operator} confirmed that transfer {object} arrived."},
		"irregular_paid":    {"{operator} 将异常项 {object} 记为已付。", "{operator} recorded the irregular item {object} as paid."},
		"irregular_written_off": {
			"{operator} 核销了异常项 {object}。", "{operator} wrote off the irregular item {object}.",
		},
	},
	"settings": {
		"rules_set":       {"{operator} 设置了自 {object} 起生效的规则。", "{operator} set the rules that apply from {object}."},
		"rules_withdrawn": {"{operator} 撤回了自 {object} 起生效的规则。", "{operator} withdrew the rules that apply from {object}."},
		"institutions_imported": {
			"{operator} 导入了定点医药机构（{object}）。", "{operator} imported institutions ({object}).",
		},
		"institutions_removed": {"{operator} 移除了定点医药机构（{object}）。", "{operator} removed institutions ({object})."},
		"platform_registered":  {"{operator} 登记了平台密钥 {object}。", "{operator} registered the platform key {object}."},
		"platform_revoked":     {"{operator} 吊销了平台密钥 {object}。", "{operator} revoked the platform key {object}."},
		"notice_address_allowed": {
			"{operator} 允许了通知地址 {object}。", "{operator} allowed the webhook address {object}.",
		},
		"notice_address_withdrawn": {
			"{operator} 撤回了通知地址 {object}。", "{operator} withdrew the webhook address {object}.",
		},
		"members_ordered":   {"{operator} 发起了节点变更：{object}。", "{operator} ordered a change of nodes: {object}."},
		"members_cancelled": {"{operator} 取消了节点变更。", "{operator} cancelled a change of nodes."},
		"members_ended":     {"节点变更已结束：{object}。", "A change of nodes ended: {object}."},
		"deletion_ordered": {
			"{operator} 下令删除 {object} 之前的过期数据。", "{operator} ordered the deletion of data before {object}.",
		},
		"deletion_repeated": {
			"{operator} 再次下令删除 {object} 之前的过期数据。", "{operator} repeated the order to delete data before {object}.",
		},
	},
	"security": {
		"platform_refused":     {"一个平台的请求被拒绝。", "A request from a platform was rejected."},
		"front_refused":        {"一个前置代理的连接被拒绝。", "A connection from a front proxy was rejected."},
		"front_header_refused": {"一个冒用前置代理请求头的请求被拒绝。", "A request with the header of a front proxy was rejected."},
		"rotation_started":     {"{use} 密钥的轮换已开始。", "A rotation of the {use} key started."},
		"rotation_key_in_force": {
			"新的 {use} 密钥 {key} 已生效。", "The new {use} key {key} took effect.",
		},
		"rotation_cancelled":  {"{operator} 取消了密钥轮换。", "{operator} cancelled a key rotation."},
		"rotation_stalled":    {"{use} 密钥的轮换已停滞。", "The rotation of the {use} key has stalled."},
		"rotation_forgotten":  {"轮换已结束，状态不再使用旧密钥 {old}。", "A rotation ended, and the state no longer uses the key {old}."},
		"key_missing":         {"节点缺少密钥 {keys}。", "A node does not have the keys {keys}."},
		"key_destroy_ordered": {"{operator} 下令销毁密钥 {object}。", "{operator} ordered the destruction of key {object}."},
		"key_destroyed":       {"密钥 {object} 已销毁。", "The key {object} was destroyed."},
		"key_destroy_refused": {"销毁密钥 {key} 的请求被拒绝。", "A request to destroy the key {key} was rejected."},
		"key_came_back":       {"已销毁的密钥 {key} 再次出现。", "The destroyed key {key} has reappeared."},
		"keys_away":           {"密钥模块不可用。", "The key module became unavailable."},
		"keys_back":           {"密钥模块已恢复。", "The key module is available again."},
		"keys_variable_time":  {"节点使用了非恒定时间的密码实现。", "A node uses cryptography that does not run in constant time."},
		"certificate_expires": {"一份证书或密钥即将到期（{kind}）。", "A certificate or key expires soon ({kind})."},
	},
	"federation": {
		"parcel_refused":   {"来自统筹区 {peer} 的报文包被拒绝。", "A parcel from region {peer} was rejected."},
		"parcel_lost":      {"来自统筹区 {peer} 的报文包未能处理。", "A parcel from region {peer} could not be processed."},
		"message_refused":  {"来自统筹区 {peer} 的报文被拒绝。", "A message from region {peer} was rejected."},
		"ticket_refused":   {"来自统筹区 {peer} 的凭条被拒绝。", "A ticket from region {peer} was rejected."},
		"link_stopped":     {"与统筹区 {peer} 的链路已停止。", "The link with region {peer} stopped."},
		"link_epoch_begun": {"{operator} 为统筹区 {object} 的链路开始了新纪元。", "{operator} began a new epoch with region {object}."},
		"link_resumed":     {"{operator} 恢复了与统筹区 {object} 的链路。", "{operator} resumed the link with region {object}."},
		"link_followed":    {"网关跟随了统筹区 {object} 恢复后的新纪元。", "The gateway followed the new epoch of region {object}."},
		"difference":       {"与统筹区 {peer} 关于 {id} 的记录不一致。", "The records about {id} differ from those of region {peer}."},
		"differences_accepted": {
			"{operator} 接受了与统筹区 {object} 的记录差异。", "{operator} accepted the differences with region {object}.",
		},
		"directory_set":      {"{operator} 提交了成员目录（{object}）。", "{operator} submitted a directory ({object})."},
		"directory_in_force": {"成员目录第 {version} 版已生效。", "Version {version} of the directory took effect."},
		"directory_refused":  {"一份成员目录被拒绝。", "A directory was rejected."},
		"directory_ages": {
			"成员目录第 {version} 版即将或已经过期。", "Version {version} of the directory expires soon or has expired.",
		},
		"directory_certificate": {
			"成员目录第 {version} 版中有证书存在问题。", "A certificate in version {version} of the directory has a problem.",
		},
	},
	"system": {
		"leadership_began":  {"节点 {node} 成为主节点。", "Node {node} became the leader."},
		"recovery_begun":    {"{operator} 开始了第 {object} 代的恢复处理。", "{operator} began the recovery of generation {object}."},
		"recovery_finished": {"{operator} 结束了第 {object} 代的恢复处理。", "{operator} finished the recovery of generation {object}."},
		"peer_ignored":      {"{operator} 决定恢复处理不再等待统筹区 {object}。", "{operator} stopped waiting for region {object}."},
		"hold_attributed":   {"{operator} 将冻结归入授权：{object}。", "{operator} attributed a hold to a grant: {object}."},
		"index_rebuild":     {"{operator} 发起了使用人索引的重建。", "{operator} started a rebuild of the index of beneficiaries."},
		"sweep_late":        {"每日参保状态检查未按时完成。", "The daily check of insurance status did not finish on time."},
		"archive_differs":   {"归档 {archive} 与其记录不符。", "The archive {archive} does not match its record."},
		"request_not_kept":  {"一个签名请求未能留存为证据。", "A signed request could not be kept as evidence."},
		"audit_overflow":    {"事件过多，节点 {node} 只记录了其数量。", "Node {node} had too many events, and only counted some."},
		"evidence_incomplete": {
			"缺少归档，{subject} 的证据包不完整。", "The evidence about {subject} was incomplete because an archive is missing.",
		},
		"archives_offloaded": {"第 {object} 号及以前的支付归档已转存。", "The payment archives up to {object} were moved to the stores."},
		"archives_deleted":   {"{place} 中的过期归档已删除。", "The expired archives in {place} were deleted."},
		"identities_deleted": {"{persons} 人的过期身份记录已删除。", "Expired identities were deleted: {persons}."},
	},
}

// findSentence returns the group and the sentence of an event. A newer node may write an event that has no group.
func findSentence(event string) (string, sentence) {
	for group, sentences := range auditSentences {
		if s, ok := sentences[event]; ok {
			return group, s
		}
	}
	return "", sentence{"发生了事件 {event}。", "The event {event} occurred."}
}

func describeLine(l *admin.AuditLine) *admin.Words {
	_, s := findSentence(l.Event)
	isRefusal := strings.HasSuffix(l.Event, "_refused") || l.Event == "act_expired" || l.Event == "audit_overflow"
	switch {
	case l.Result == auditlog.ResultRefused && !isRefusal:
		s = sentence{"未生效：" + s.zh, "Without effect: " + s.en}
	case l.Result == auditlog.ResultIntended && l.Event == "operator_act":
		s = sentence{"{operator} 开始调用 {object}。", "{operator} began to call {object}."}
	case l.Attrs["second"] != "" && !strings.HasPrefix(l.Event, "act_"):
		s = sentence{s.zh + "复核人为 {second}。", s.en + " {second} approved it."}
	}
	fill := func(text, nobody string) string {
		fields := map[string]string{
			"operator": cmp.Or(l.Operator, nobody), "object": l.Object, "node": l.Node, "event": l.Event,
		}
		return placeholder.ReplaceAllStringFunc(text, func(name string) string {
			name = strings.Trim(name, "{}")
			return cmp.Or(fields[name], l.Attrs[name], "?")
		})
	}
	return &admin.Words{ZH: fill(s.zh, "匿名调用方"), EN: fill(s.en, "An unnamed caller")}
}

package admin

// This file has the table of the admin API's calls, which also generates their reference. To add a call, add a route to
// the list of its section, describe it in testdata/summaries.txt, and run go generate ./gateway/internal/ops/admin.

//go:generate go test . -count=1 -run ^TestReferenceIsCurrent$ -rewrite

import "gongji/internal/bilingual"

type words = bilingual.Text

// route is one call of the operators' API: who may make it, and whether a second person must agree first.
type route struct {
	pattern    string
	needs      duty  // which the caller's role must have
	decides    bool  // a decision on an act, whose command writes its own line of the audit log
	reason     bool  // is refused without a reason
	reads      bool  // changes nothing, and is a POST only because no person may stand in an address
	noSession  bool  // the guard asks for no session; if needs is set, the handler calls checkViewer
	leaderless bool  // must work without a leader: the session is then read from this node's own state
	bodyMax    int64 // of a call that streams a larger body than others may have
	handler    handler
	change     changer // instead of handler, if the call takes effect only when a second person has approved it
}

// section is a part of the reference.
type section struct {
	title  words
	routes []route
}

func (s *Server) listSections() []section {
	return []section{
		{bilingual.Format("Status and diagnostics", "状态与诊断"), s.listStatusRoutes()},
		{bilingual.Format("Sessions and the console", "会话与控制台"), s.listSessionRoutes()},
		{bilingual.Format("Nodes", "节点"), append(s.listNodeRoutes(), s.listInvitationRoutes()...)},
		{bilingual.Format("Operators and approval requests", "操作员与双人操作"), s.listOperatorRoutes()},
		{bilingual.Format("Audit and evidence", "审计与证据"), s.listAuditRoutes()},
		{bilingual.Format("Platforms and notices", "平台与通知"), s.listPlatformRoutes()},
		{bilingual.Format("Rules", "规则"), s.listRuleRoutes()},
		{bilingual.Format("Payments and holds", "支付与冻结"), s.listPaymentRoutes()},
		{bilingual.Format("Open work, pauses and alarms", "未结事项、暂停与告警"), s.listWorkRoutes()},
		{bilingual.Format("Reconciliation", "对账"), s.listDayRoutes()},
		{bilingual.Format("Clearing", "清算"), append(s.listClearingRoutes(), s.listBankRoutes()...)},
		{bilingual.Format("Recovery", "恢复处理"), s.listRecoveryRoutes()},
		{bilingual.Format("Links", "链路"), s.listLinkRoutes()},
		{bilingual.Format("Directory and keys", "成员目录与密钥"), append(s.listKeyRoutes(), s.listUpkeepRoutes()...)},
		{bilingual.Format("Import and export of grants", "授权的导入与导出"), s.listGrantRoutes()},
		{bilingual.Format("Embedded account store", "内置账本"), s.listBookRoutes()},
	}
}

// routes returns all calls of the admin API.
func (s *Server) routes() []route {
	var all []route
	for _, section := range s.listSections() {
		all = append(all, section.routes...)
	}
	return all
}

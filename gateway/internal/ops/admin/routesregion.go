package admin

// This file lists the calls about audits, platforms, rules, recovery and links.

import "gongji/gateway/client/admin"

func (s *Server) listAuditRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/audit/log", needs: dutyAudit, handler: s.exportAuditLog},
		{pattern: "GET /admin/v1/audit/checkpoint", needs: dutyObserve, handler: s.showCheckpoint},
		{pattern: "POST /admin/v1/audit/search", needs: dutyAudit, reads: true, handler: s.searchAuditLog},
		{pattern: "GET /admin/v1/audit", needs: dutyAudit, handler: s.exportState},
		{pattern: "GET /admin/v1/decisions", needs: dutyAudit, handler: s.listDecisions},
		{pattern: "GET /admin/v1/evidence", needs: dutyAudit, handler: s.sendEvidence},
		{pattern: "GET /admin/v1/trace", needs: dutyObserve, handler: s.showTrace},
		{pattern: "GET " + admin.RetentionPath, needs: dutyObserve, handler: s.showRetention},
		{pattern: "GET " + admin.RetentionPath + "/plan", needs: dutySecure, handler: s.showDeletionPlan},
		{pattern: "POST " + admin.RetentionPath + "/delete", needs: dutySecure, reason: true, change: s.orderDeletion},
		{pattern: "GET /admin/v1/archives", needs: dutyObserve, handler: s.listArchives},
	}
}

func (s *Server) listPlatformRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/platforms", needs: dutyObserve, handler: s.listPlatforms},
		{pattern: "POST /admin/v1/platforms", needs: dutySecure, change: s.registerPlatform},
		{pattern: "POST /admin/v1/platforms/{key}/revoke", needs: dutySecure, handler: s.revokePlatform},
		{pattern: "POST /admin/v1/platforms/{key}/certificate", needs: dutySecure, handler: s.issueCertificate},
		{pattern: "GET /admin/v1/notices", needs: dutyObserve, handler: s.listNoticeAddresses},
		{pattern: "POST /admin/v1/notices/allow", needs: dutySecure, change: s.allowAddress},
		{pattern: "POST /admin/v1/notices/withdraw", needs: dutySecure, handler: s.withdrawAddress},
		{pattern: "POST /admin/v1/notices/retry", needs: dutyOperate, handler: s.retryNotices},
	}
}

// listRuleRoutes gives an import of institutions the same authorization as a change of the rules.
func (s *Server) listRuleRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/rules", needs: dutyObserve, handler: s.listRules},
		{pattern: "GET /admin/v1/rules/{from}", needs: dutyObserve, handler: s.showRules},
		{pattern: "POST /admin/v1/rules", needs: dutyOperate, handler: s.setRules},
		{pattern: "DELETE /admin/v1/rules/{from}", needs: dutyOperate, handler: s.withdrawRules},
		{pattern: "GET /admin/v1/institutions", needs: dutyObserve, handler: s.listInstitutions},
		{pattern: "GET /admin/v1/institutions/{code}", needs: dutyObserve, handler: s.showInstitution},
		{pattern: "POST /admin/v1/institutions", needs: dutyOperate, handler: s.importInstitutions},
		{pattern: "POST /admin/v1/institutions/check", needs: dutyOperate, reads: true, handler: s.checkInstitutions},
	}
}

func (s *Server) listRecoveryRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/recovery", needs: dutyObserve, leaderless: true, handler: s.showRecovery},
		{pattern: "POST /admin/v1/recovery/begin", needs: dutyOperate, change: s.beginRecovery},
		{pattern: "POST /admin/v1/recovery/finish", needs: dutyOperate, change: s.finishRecovery},
		{
			pattern: "POST /admin/v1/links/{peer}/ignore", needs: dutyOperate,
			change: s.linkChange(eventPeerIgnored, s.ignorePeer),
		},
		{pattern: "POST /admin/v1/recovery/attribute", needs: dutyOperate, change: s.attributeHolds},
		{pattern: "POST /admin/v1/holds/{id}/attribute", needs: dutyOperate, change: s.attributeHold},
	}
}

func (s *Server) listLinkRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/links", needs: dutyObserve, handler: s.listLinks},
		{pattern: "GET /admin/v1/links/{peer}/differences", needs: dutyObserve, handler: s.listDifferences},
		{pattern: "POST /admin/v1/links/{peer}/epoch", needs: dutyOperate, change: s.beginLink},
		{
			pattern: "POST /admin/v1/links/{peer}/resume", needs: dutyOperate,
			change: s.linkChange("link_resumed", s.resumeLink),
		},
		{
			pattern: "POST /admin/v1/links/{peer}/accept", needs: dutyOperate,
			change: s.linkChange("differences_accepted", acceptDifferences),
		},
		{pattern: "GET /admin/v1/index", needs: dutyObserve, handler: s.showIndex},
		{pattern: "POST /admin/v1/index/rebuild", needs: dutyOperate, handler: s.rebuildIndex},
	}
}

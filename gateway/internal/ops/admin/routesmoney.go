package admin

// This file lists the calls about payments, reconciliation, clearing and the embedded account store.

import (
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

func (s *Server) listPaymentRoutes() []route {
	return []route{
		{
			pattern: "POST /admin/v1/payments/search", needs: dutyInquire, reason: true, reads: true, leaderless: true,
			handler: s.searchPayments,
		},
		{pattern: "GET /admin/v1/payments/{id}", needs: dutyInquire, reason: true, leaderless: true, handler: s.showPayment},
		{pattern: "GET /admin/v1/payments/{id}/persons", needs: dutyInquire, reason: true, handler: s.openPersons},
		{pattern: "POST /admin/v1/citizens/search", needs: dutyInquire, reason: true, reads: true, handler: s.showCitizen},
		{pattern: "POST /admin/v1/holds/{id}/ask-again", needs: dutyOperate, reason: true, handler: s.askAgain},
		{pattern: "POST /admin/v1/refunds/{id}/retry", needs: dutyOperate, reason: true, handler: s.retryRefund},
		{pattern: "GET /admin/v1/holds/in-doubt", needs: dutyOperate, handler: s.listInDoubt},
		{pattern: "POST /admin/v1/holds/{id}/force-release", needs: dutyOperate, change: s.forceRelease},
	}
}

func (s *Server) listWorkRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/work", needs: dutyObserve, leaderless: true, handler: s.listWork},
		{pattern: "GET /admin/v1/pauses", needs: dutyObserve, leaderless: true, handler: s.listPauses},
		{pattern: "POST /admin/v1/pauses/{region}", needs: dutyOperate, reason: true, handler: s.pauseRegion},
		{pattern: "POST /admin/v1/pauses/{region}/reopen", needs: dutyOperate, reason: true, change: s.reopenRegion},
		{pattern: "GET /admin/v1/alarms", needs: dutyObserve, leaderless: true, handler: s.listAlarms},
		{pattern: "GET /admin/v1/alarms/{what}/{id}", needs: dutyObserve, leaderless: true, handler: s.showAlarm},
		{pattern: "POST /admin/v1/alarms/{what}/{id}/resolve", needs: dutyOperate, reason: true, handler: s.resolveAlarm},
	}
}

func (s *Server) listDayRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/reconcile", needs: dutyObserve, handler: s.listPairDays},
		{pattern: "GET /admin/v1/reconcile/{peer}/{day}", needs: dutyObserve, handler: s.workOnDay(nil)},
		{pattern: "GET /admin/v1/reconcile/{peer}/explain", needs: dutyObserve, handler: s.explainMovement},
		{
			pattern: "POST /admin/v1/reconcile/{peer}/{day}/run", needs: dutyOperate,
			handler: s.workOnDay(s.compareDay), bodyMax: coreFileMax,
		},
		{pattern: "POST /admin/v1/reconcile/{peer}/{day}/close", needs: dutyOperate, handler: s.workOnDay(s.closeDay)},
		{pattern: "POST /admin/v1/reconcile/{peer}/accept", needs: dutyOperate, change: s.acceptMovements},
		{pattern: "POST /admin/v1/core/repair", needs: dutyOperate, change: s.repairCore},
	}
}

func (s *Server) listClearingRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/clearing", needs: dutyObserve, handler: s.showClearing},
		{pattern: "GET /admin/v1/clearing/institutions", needs: dutyObserve, handler: s.splitClaim},
		{pattern: "GET /admin/v1/clearing/movements", needs: dutyAudit, handler: s.exportClearing},
		{pattern: "POST /admin/v1/clearing/run", needs: dutyOperate, handler: s.runClearing},
		{
			pattern: "POST /admin/v1/clearing/accept", needs: dutyOperate,
			change: s.judgeRound("round_accepted", ledger.RoundAccepted),
		},
		{
			pattern: "POST /admin/v1/clearing/reject", needs: dutyOperate,
			change: s.judgeRound("round_rejected", ledger.RoundRejected),
		},
		{
			pattern: "POST /admin/v1/clearing/close-out", needs: dutyOperate,
			change: s.judgeRound("round_alone", ledger.RoundAlone),
		},
		{pattern: "POST /admin/v1/clearing/settle", needs: dutyOperate, change: s.settleIrregular},
		{pattern: "POST /admin/v1/clearing/confirm", needs: dutyOperate, change: s.confirmTransfer},
	}
}

func (s *Server) listBankRoutes() []route {
	return []route{
		{pattern: "POST /admin/v1/clearing/instruct", needs: dutyOperate, handler: s.instructTransfers},
		{pattern: "POST /admin/v1/clearing/match", needs: dutyOperate, change: s.matchStatement, bodyMax: uploadMax},
		{pattern: "POST /admin/v1/clearing/assign", needs: dutyOperate, reason: true, change: s.assignEntries},
		{pattern: "POST /admin/v1/clearing/reverse", needs: dutyOperate, reason: true, change: s.reverseMatch},
	}
}

func (s *Server) listGrantRoutes() []route {
	return []route{
		{pattern: "POST " + admin.GrantImportsPath, needs: dutyOperate, handler: s.requestImport},
		{pattern: "GET " + admin.GrantImportsPath, needs: dutyOperate, handler: s.listImported},
		{pattern: "POST " + admin.GrantRowsPath, needs: dutyOperate, handler: s.importGrants},
		{pattern: "GET " + admin.GrantExportPath, needs: dutyAudit, handler: s.exportGrants},
	}
}

func (s *Server) listBookRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/books", needs: dutyAudit, handler: s.listAccounts},
		{pattern: "GET /admin/v1/book/balances", needs: dutyAudit, handler: s.exportBalances},
		{pattern: "GET /admin/v1/book/movements", needs: dutyAudit, handler: s.exportMovements},
		{pattern: "POST " + entriesPath, needs: dutyOperate, handler: s.enterEntries},
		{pattern: "POST " + reviewPath, needs: dutyOperate, change: s.enterReviewed},
		{pattern: "POST /admin/v1/standing", needs: dutyOperate, handler: s.setStanding},
		{pattern: "POST /admin/v1/people", needs: dutyOperate, handler: s.receivePeople},
		{pattern: "POST " + admin.PeopleImportsPath, needs: dutyOperate, handler: s.requestPeople},
		{pattern: "POST " + admin.OpeningsPath, needs: dutyOperate, reason: true, change: s.correctOpenings},
		{pattern: "POST /admin/v1/people/check", needs: dutyOperate, handler: s.checkPeople},
		{pattern: "POST " + admin.LifeEventsPath, needs: dutyOperate, handler: s.enterLifeEvents},
	}
}

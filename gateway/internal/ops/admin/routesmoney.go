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
			summary: words{
				EN: "[Finds payments](payments.md#find-a-payment) by `word`, `institution`, `day` or `amount`. `region` " +
					"[names the visit region](payments.md#search-among-many-peers). Instead, `list` with `all` or a " +
					"status returns the newest payments. If there are older ones, `back_to` says how far back it looked, and " +
					"`before` with the response's `next` continues.",
				ZH: "按 `word`、`institution`、`day` 或 `amount` [查找支付](payments.zh-CN.md#查找支付)。`region` " +
					"用于[指定就医地](payments.zh-CN.md#对端很多时的查找)。也可以只传入 `list`（`all` 或某个状态），" +
					"返回最新的支付。如果还有更早的支付，`back_to` 表示已查到何时，把响应中的 `next` 作为 `before` 传入即可继续。",
			},
		},
		{
			pattern: "GET /admin/v1/payments/{id}", needs: dutyInquire, reason: true, leaderless: true, handler: s.showPayment,
			summary: words{
				EN: "Returns one payment, with its business steps in `milestones` and its messages in `timeline`.",
				ZH: "返回一笔支付，业务步骤在 `milestones` 中，报文在 `timeline` 中。",
			},
		},
		{
			pattern: "GET /admin/v1/payments/{id}/persons", needs: dutyInquire, reason: true, handler: s.openPersons,
			summary: words{EN: "Decrypts the identities in a payment.", ZH: "解密一笔支付中的身份信息。"},
		},
		{
			pattern: "POST /admin/v1/citizens/search", needs: dutyInquire, reason: true, reads: true, handler: s.showCitizen,
			summary: words{
				EN: "Returns a person's grants, limits and recent payments. Pass `id_number`, or pass `of` with a payment " +
					"ID for its patient or a hold ID for its payer.",
				ZH: "返回某人的授权、额度和近期支付。可传入 `id_number`，或在 `of` " +
					"中传入支付编号（查其使用人）或冻结编号（查其共济人）。",
			},
		},
		{
			pattern: "POST /admin/v1/holds/{id}/ask-again", needs: dutyOperate, reason: true, handler: s.askAgain,
			summary: words{EN: "Requests the decision for a hold again.", ZH: "再次询问一笔冻结的处理决定。"},
		},
		{
			pattern: "POST /admin/v1/refunds/{id}/retry", needs: dutyOperate, reason: true, handler: s.retryRefund,
			summary: words{EN: "Retries a refund.", ZH: "重试一笔退费。"},
		},
		{
			pattern: "GET /admin/v1/holds/in-doubt", needs: dutyOperate, handler: s.listInDoubt,
			summary: words{
				EN: "Lists the [holds in doubt](payments.md#holds-in-doubt).",
				ZH: "列出[存疑冻结](payments.zh-CN.md#存疑冻结)。",
			},
		},
		{
			pattern: "POST /admin/v1/holds/{id}/force-release", needs: dutyOperate, change: s.forceRelease,
			summary: words{EN: "Releases a hold in doubt.", ZH: "解除一笔存疑冻结。"},
		},
	}
}

func (s *Server) listWorkRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/work", needs: dutyObserve, leaderless: true, handler: s.listWork,
			summary: words{
				EN: "Lists [open work](payments.md#open-work), or only overdue work with `?overdue=true`.",
				ZH: "列出[未结事项](payments.zh-CN.md#未结事项)。带 `?overdue=true` 时只列出逾期的事项。",
			},
		},
		{
			pattern: "GET /admin/v1/pauses", needs: dutyObserve, leaderless: true, handler: s.listPauses,
			summary: words{
				EN: "Lists the current pauses. Without a leader, the list may be outdated.",
				ZH: "列出当前的暂停。没有主节点时，列表可能已过时。",
			},
		},
		{
			pattern: "POST /admin/v1/pauses/{region}", needs: dutyOperate, reason: true, handler: s.pauseRegion,
			summary: words{
				EN: "[Pauses payments](payments.md#retry-release-or-pause) with a region.",
				ZH: "[暂停](payments.zh-CN.md#重试解冻或暂停)与某个统筹区的支付。",
			},
		},
		{
			pattern: "POST /admin/v1/pauses/{region}/reopen", needs: dutyOperate, reason: true, change: s.reopenRegion,
			summary: words{EN: "Resumes payments after a pause.", ZH: "在暂停之后恢复支付。"},
		},
		{
			pattern: "GET /admin/v1/alarms", needs: dutyObserve, leaderless: true, handler: s.listAlarms,
			summary: words{
				EN: "Lists the open [money alarms](payments.md#money-alarms).",
				ZH: "列出未关闭的[资金告警](payments.zh-CN.md#资金告警)。",
			},
		},
		{
			pattern: "GET /admin/v1/alarms/{what}/{id}", needs: dutyObserve, leaderless: true, handler: s.showAlarm,
			summary: words{
				EN: "Returns one open or resolved alarm. Encode a slash in the ID as `%2F`.",
				ZH: "返回一条未关闭或已关闭的告警。编号中的斜杠应编码为 `%2F`。",
			},
		},
		{
			pattern: "POST /admin/v1/alarms/{what}/{id}/resolve", needs: dutyOperate, reason: true, handler: s.resolveAlarm,
			summary: words{EN: "Resolves a money alarm.", ZH: "关闭一条资金告警。"},
		},
	}
}

func (s *Server) listDayRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/reconcile", needs: dutyObserve, handler: s.listPairDays,
			summary: words{
				EN: "Lists [business days](reconcile.md), filtered by `?day=` and `?peer=`.",
				ZH: "列出[业务日](reconcile.zh-CN.md)，可按 `?day=` 和 `?peer=` 筛选。",
			},
		},
		{
			pattern: "GET /admin/v1/reconcile/{peer}/{day}", needs: dutyObserve, handler: s.workOnDay(nil),
			summary: words{EN: "Returns one day and its differences.", ZH: "返回一个业务日及其差异。"},
		},
		{
			pattern: "GET /admin/v1/reconcile/{peer}/explain", needs: dutyObserve, handler: s.explainMovement,
			summary: words{EN: "Explains one movement (`?id=`).", ZH: "解释一笔资金变动（`?id=`）。"},
		},
		{
			pattern: "POST /admin/v1/reconcile/{peer}/{day}/run", needs: dutyOperate,
			handler: s.workOnDay(s.compareDay), bodyMax: coreFileMax,
			summary: words{
				EN: "Compares a day. For the peer `core`, `?file` compares with the body's lines of `ref`, `kind` and " +
					"`fen`.",
				ZH: "比对一个业务日。对端为 `core` 时，`?file` 表示与请求体中由 `ref`、`kind` 和 `fen` 组成的各行比对。",
			},
		},
		{
			pattern: "POST /admin/v1/reconcile/{peer}/{day}/close", needs: dutyOperate, handler: s.workOnDay(s.closeDay),
			summary: words{EN: "Closes a day.", ZH: "对一个业务日关账。"},
		},
		{
			pattern: "POST /admin/v1/reconcile/{peer}/accept", needs: dutyOperate, change: s.acceptMovements,
			summary: words{EN: "Accepts the peer's version of the movements in `ids`.", ZH: "接受对端对 `ids` 中各笔资金变动的记录。"},
		},
		{
			pattern: "POST /admin/v1/core/repair", needs: dutyOperate, change: s.repairCore,
			summary: words{
				EN: "[Repairs the core system](recovery.md#repair-a-core-system) from the time `since`.",
				ZH: "从时间 `since` 起[修复核心系统](recovery.zh-CN.md#修复核心系统)。",
			},
		},
	}
}

func (s *Server) listClearingRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/clearing", needs: dutyObserve, handler: s.showClearing,
			summary: words{
				EN: "Returns a month's [clearing statement](clearing.md) (`?month=`). `?detail` adds its days and " +
					"signatures.",
				ZH: "返回某个月（`?month=`）的[清算单](clearing.zh-CN.md)。`?detail` 会附上其业务日和签名。",
			},
		},
		{
			pattern: "GET /admin/v1/clearing/institutions", needs: dutyObserve, handler: s.splitClaim,
			summary: words{
				EN: "Splits the statement's gross receivable by institution and purpose (`?month=`).",
				ZH: "按机构和用途拆分清算单的应收总额（`?month=`）。",
			},
		},
		{
			pattern: "GET /admin/v1/clearing/movements", needs: dutyAudit, handler: s.exportClearing,
			summary: words{
				EN: "Exports the statement's movements as CSV (`?month=`, `?peer=`).",
				ZH: "以 CSV 格式导出清算单的资金变动（`?month=`、`?peer=`）。",
			},
		},
		{
			pattern: "POST /admin/v1/clearing/run", needs: dutyOperate, handler: s.runClearing,
			summary: words{EN: "Runs the clearing now.", ZH: "立即执行清算。"},
		},
		{
			pattern: "POST /admin/v1/clearing/accept", needs: dutyOperate,
			change: s.judgeRound("round_accepted", ledger.RoundAccepted),
			summary: words{
				EN: "Accepts a `round` that [must not be paid](rounds.md#rounds-that-must-not-be-paid). `round` can " +
					"also be a disputed settlement, or `PEER/DAY` to approve the correction of a day.",
				ZH: "接受一个[不得付款](rounds.zh-CN.md#不得付款的批次)的批次（`round`）。`round` 也可以是有争议的结算单，" +
					"或用 `PEER/DAY` 批准某个业务日的更正。",
			},
		},
		{
			pattern: "POST /admin/v1/clearing/reject", needs: dutyOperate,
			change:  s.judgeRound("round_rejected", ledger.RoundRejected),
			summary: words{EN: "Rejects such a `round`, but no settlement.", ZH: "驳回此类批次（`round`）。结算单不能驳回。"},
		},
		{
			pattern: "POST /admin/v1/clearing/close-out", needs: dutyOperate,
			change: s.judgeRound("round_alone", ledger.RoundAlone),
			summary: words{
				EN: "Clears with a `peer` whose [pair was " +
					"removed](rounds.md#clear-a-pair-that-was-removed-from-the-directory) from the directory.",
				ZH: "与[开通对已从成员目录中移除](rounds.zh-CN.md#清算已从成员目录移除的开通对)的对端（`peer`）清算。",
			},
		},
		{
			pattern: "POST /admin/v1/clearing/settle", needs: dutyOperate, change: s.settleIrregular,
			summary: words{
				EN: "Settles an [irregular item](clearing.md#irregular-items), or pays out or returns a [suspense " +
					"item](payments.md#suspense-items). The fields are `id`, `as` and `reference`.",
				ZH: "了结一个[异常项](clearing.zh-CN.md#异常项)，或登记一笔[挂账款项](payments.zh-CN.md#挂账款项)的清退或退回。字段为 " +
					"`id`、`as` 和 `reference`。",
			},
		},
		{
			pattern: "POST /admin/v1/clearing/confirm", needs: dutyOperate, change: s.confirmTransfer,
			summary: words{
				EN: "Confirms that a transfer was paid or received. The fields are `round`, `peer`, `amount` and " +
					"`reference`.",
				ZH: "确认一笔转账已付款或已到账。字段为 `round`、`peer`、`amount` 和 `reference`。",
			},
		},
	}
}

func (s *Server) listBankRoutes() []route {
	return []route{
		{
			pattern: "POST /admin/v1/clearing/instruct", needs: dutyOperate, handler: s.instructTransfers,
			summary: words{
				EN: "Returns the payment list and records its rows as orders. If nothing is new, it returns the " +
					"unpaid orders as a `copy`. `?format=xlsx` or `?format=csv` adds the `file` in base64.",
				ZH: "返回付款清单，并将各行登记为付款指令。没有新款项时，返回未付指令的副本（`copy`）。`?format=xlsx` 或 `?format=csv` " +
					"会附上 base64 编码的文件（`file`）。",
			},
		},
		{
			pattern: "POST /admin/v1/clearing/match", needs: dutyOperate, change: s.matchStatement, bodyMax: uploadMax,
			summary: words{
				EN: "Matches a bank statement (`file`, in base64) with the transfers. Status 422 lists the file's `problems` " +
					"and may have a `question`. To answer it, repeat the call with that answer's `mapping`. `keep` lists " +
					"other rows to keep as open entries. If nothing is new, the status is 200 and no approval is needed.",
				ZH: "将银行对账单（`file`，base64 编码）与划款匹配。状态码 422 会列出文件的问题（`problems`），并可能附带提问（`question`）。" +
					"回答时，请带上所选答案的 `mapping` 再次调用。`keep` 列出另需处理的行号。没有新流水时返回 200，无须复核。",
			},
		},
		{
			pattern: "POST /admin/v1/clearing/assign", needs: dutyOperate, reason: true, change: s.assignEntries,
			summary: words{
				EN: "Applies up to 1,000 `decisions` together. Each has the `id` of an open entry or an order, and `as` " +
					"(`payment`, `return`, `other` or `cancel`). `of` lists what is paid or returned (`id`, optional " +
					"`amount`). `fee` is what the bank has kept of a return.",
				ZH: "一并执行至多 1000 项决定（`decisions`）。每项包含待处理流水或付款指令的 `id`，以及 `as`（`payment`、`return`、" +
					"`other` 或 `cancel`）。`of` 列出所付或所退的对象（`id`，可选的 `amount`）。`fee` 是银行从退回款中扣收的手续费。",
			},
		},
		{
			pattern: "POST /admin/v1/clearing/reverse", needs: dutyOperate, reason: true, change: s.reverseMatch,
			summary: words{
				EN: "Undoes a match, a decision or a confirmation. `id` names a bank entry, a canceled order or a transfer. " +
					"With `only_undo`, it never cancels an order or makes an entry other business.",
				ZH: "冲正一次匹配、决定或确认。`id` 为银行流水、已取消的付款指令或划款。" +
					"指定 `only_undo` 时，不会取消指令，也不会把流水认定为其他业务。",
			},
		},
	}
}

func (s *Server) listGrantRoutes() []route {
	return []route{
		{
			pattern: "POST " + admin.GrantImportsPath, needs: dutyOperate, handler: s.requestImport,
			summary: words{
				EN: "Takes the SM3 digests and the totals of a [file of grants](../takeover.md) in parts of up to 250 rows. " +
					"Returns the import's ID, with its approval request until a second operator has approved it.",
				ZH: "提交[授权文件](../takeover.zh-CN.md)各批（每批至多 250 行）的 SM3 摘要和合计。返回导入编号；第二名操作员批准前还返回双人操作。",
			},
		},
		{
			pattern: "POST " + admin.GrantRowsPath, needs: dutyOperate, handler: s.importGrants,
			summary: words{
				EN: "Imports one part of an approved import, or only checks rows with `dry_run`. Returns a result for each " +
					"row, and is safe to retry.",
				ZH: "导入已批准文件的一批；带 `dry_run` 时只作核对。逐行返回结果，可安全重试。",
			},
		},
		{
			pattern: "GET " + admin.GrantExportPath, needs: dutyAudit, handler: s.exportGrants,
			summary: words{
				EN: "Exports the grants as a CSV file, **with unencrypted identity numbers**.",
				ZH: "把授权导出为 CSV 文件，**其中的证件号码未加密**。",
			},
		},
	}
}

func (s *Server) listBookRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/books", needs: dutyAudit, handler: s.listAccounts,
			summary: words{EN: "Lists the accounts, **with unencrypted identity numbers**.", ZH: "列出各账户，**其中的证件号码未加密**。"},
		},
		{
			pattern: "GET /admin/v1/book/balances", needs: dutyAudit, handler: s.exportBalances,
			summary: words{EN: "Exports the balances for a spreadsheet.", ZH: "导出余额，供电子表格使用。"},
		},
		{
			pattern: "GET /admin/v1/book/movements", needs: dutyAudit, handler: s.exportMovements,
			summary: words{EN: "Exports the movements for a spreadsheet.", ZH: "导出资金变动，供电子表格使用。"},
		},
		{
			pattern: "POST " + entriesPath, needs: dutyOperate, handler: s.enterEntries,
			summary: words{
				EN: "Posts contributions, an account holder's own spending, and name changes.",
				ZH: "登记划入、本人支出和姓名变更。",
			},
		},
		{
			pattern: "POST " + reviewPath, needs: dutyOperate, change: s.enterReviewed,
			summary: words{
				EN: "Posts entries that need a second operator, once they are approved.",
				ZH: "登记需要第二名操作员复核的账务，批准后入账。",
			},
		},
		{
			pattern: "POST /admin/v1/standing", needs: dutyOperate, handler: s.setStanding,
			summary: words{EN: "Sets one person's scheme and insurance status.", ZH: "设置一名参保人的险种和参保状态。"},
		},
		{
			pattern: "POST /admin/v1/people", needs: dutyOperate, handler: s.receivePeople,
			summary: words{
				EN: "Imports a people file, or a part of the list `import_id`.", ZH: "导入参保人文件，或名单 `import_id` 中的一批。",
			},
		},
		{
			pattern: "POST " + admin.PeopleImportsPath, needs: dutyOperate, handler: s.requestPeople,
			summary: words{
				EN: "Returns the `import_id` of the `parts` that the check has returned, and the `act` that must be " +
					"[approved](operators.md#approve-imports) first, if any.",
				ZH: "根据检查返回的各批（`parts`）返回 `import_id`，以及须先[批准](operators.zh-CN.md#批准导入)的双人操作（`act`，如有）。",
			},
		},
		{
			pattern: "POST " + admin.OpeningsPath, needs: dutyOperate, reason: true, change: s.correctOpenings,
			summary: words{EN: "Corrects opening balances of the year.", ZH: "更正年初余额。"},
		},
		{
			pattern: "POST /admin/v1/people/check", needs: dutyOperate, handler: s.checkPeople,
			summary: words{
				EN: "Reports which people in a file have an account under a different name, and changes nothing.",
				ZH: "报告文件中哪些人的账户使用了不同的姓名，不作任何更改。",
			},
		},
		{
			pattern: "POST " + admin.LifeEventsPath, needs: dutyOperate, handler: s.enterLifeEvents,
			summary: words{
				EN: "Submits [moves, deaths and new identity numbers](../rules.md#enter-moves-deaths-and-new-identity-numbers), " +
					"and creates their approval request. " +
					"They take effect only under dual control.",
				ZH: "提交[转出、死亡和证件号码变更](../rules.zh-CN.md#登记转出死亡和证件号码变更)，并为其创建双人操作。经双人复核后才会生效。",
			},
		},
	}
}

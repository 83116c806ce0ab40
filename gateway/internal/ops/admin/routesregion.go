package admin

// This file lists the calls about audits, platforms, rules, recovery and links.

import "gongji/gateway/client/admin"

func (s *Server) listAuditRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/audit/log", needs: dutyAudit, handler: s.exportAuditLog,
			summary: words{EN: "Exports the audit log.", ZH: "导出审计日志。"},
		},
		{
			pattern: "GET /admin/v1/audit/checkpoint", needs: dutyObserve, handler: s.showCheckpoint,
			summary: words{EN: "Returns the audit log's newest signature.", ZH: "返回审计日志最新的签名。"},
		},
		{
			pattern: "POST /admin/v1/audit/search", needs: dutyAudit, reads: true, handler: s.searchAuditLog,
			summary: words{
				EN: "Returns one page of the audit log, filtered by `day`, `since`, `until`, `operator`, `kind`, " +
					"`subject`, `person` or `payment`. `from` continues at a line, `newest` reads backwards, and `describe` " +
					"adds a sentence to each line.",
				ZH: "返回一页审计日志，可按 `day`、`since`、`until`、`operator`、`kind`、`subject`、`person` 或 `payment` " +
					"筛选。`from` 从某一行继续，`newest` 倒序读取，`describe` 为每一行附上一句说明。",
			},
		},
		{
			pattern: "GET /admin/v1/audit", needs: dutyAudit, handler: s.exportState,
			summary: words{
				EN: "Exports all records that are needed to [verify the money](reconcile.md#run-your-own-checks), as JSON " +
					"lines without identities.",
				ZH: "以不含身份信息的 JSON 行导出[核对资金](reconcile.zh-CN.md#自行核对)所需的全部记录。",
			},
		},
		{
			pattern: "GET /admin/v1/decisions", needs: dutyAudit, handler: s.listDecisions,
			summary: words{
				EN: "Explains the amount of a payment (`?payment=`) or a hold (`?hold=`).",
				ZH: "解释一笔支付（`?payment=`）或冻结（`?hold=`）的金额。",
			},
		},
		{
			pattern: "GET /admin/v1/evidence", needs: dutyAudit, handler: s.sendEvidence,
			summary: words{
				EN: "Returns an [evidence](evidence.md) bundle for `?payment=`, `?hold=`, `?grant=` or `?mandate=`. " +
					"`?clearing=true` adds a payment's clearing.",
				ZH: "返回 `?payment=`、`?hold=`、`?grant=` 或 `?mandate=` 的[证据](evidence.zh-CN.md)包。" +
					"`?clearing=true` 附上支付的清算部分。",
			},
		},
		{
			pattern: "GET /admin/v1/trace", needs: dutyObserve, handler: s.showTrace,
			summary: words{EN: "Traces a payment through the regions.", ZH: "跨统筹区追踪一笔支付。"},
		},
		{
			pattern: "GET " + admin.RetentionPath, needs: dutyObserve, handler: s.showRetention,
			summary: words{
				EN: "Returns the [retention period](evidence.md#retention-and-deletion), and the progress of the last deletion.",
				ZH: "返回[保存期限](evidence.zh-CN.md#保存期限与删除)和最近一次删除的进度。",
			},
		},
		{
			pattern: "GET " + admin.RetentionPath + "/plan", needs: dutySecure, handler: s.showDeletionPlan,
			summary: words{EN: "Returns what a deletion would remove now.", ZH: "返回现在执行删除将会移除的内容。"},
		},
		{
			pattern: "POST " + admin.RetentionPath + "/delete", needs: dutySecure, reason: true, change: s.orderDeletion,
			summary: words{EN: "Deletes the expired archives and identities.", ZH: "删除过期的归档和身份记录。"},
		},
		{
			pattern: "GET /admin/v1/archives", needs: dutyObserve, handler: s.listArchives,
			summary: words{EN: "Lists the evidence archives.", ZH: "列出证据归档。"},
		},
	}
}

func (s *Server) listPlatformRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/platforms", needs: dutyObserve, handler: s.listPlatforms,
			summary: words{EN: "Lists the platform keys.", ZH: "列出平台密钥。"},
		},
		{
			pattern: "POST /admin/v1/platforms", needs: dutySecure, change: s.registerPlatform,
			summary: words{EN: "Registers a platform key.", ZH: "登记平台密钥。"},
		},
		{
			pattern: "POST /admin/v1/platforms/{key}/revoke", needs: dutySecure, handler: s.revokePlatform,
			summary: words{EN: "Revokes a platform key.", ZH: "吊销平台密钥。"},
		},
		{
			pattern: "POST /admin/v1/platforms/{key}/certificate", needs: dutySecure, handler: s.issueCertificate,
			summary: words{EN: "Issues the client certificate of a platform key.", ZH: "为平台密钥签发客户端证书。"},
		},
		{
			pattern: "GET /admin/v1/notices", needs: dutyObserve, handler: s.listNoticeAddresses,
			summary: words{EN: "Lists the notice addresses and their delivery progress.", ZH: "列出通知地址及其投递进度。"},
		},
		{
			pattern: "POST /admin/v1/notices/allow", needs: dutySecure, change: s.allowAddress,
			summary: words{EN: "Allows a `url` for a `platform`.", ZH: "允许某个 `platform` 使用某个 `url`。"},
		},
		{
			pattern: "POST /admin/v1/notices/withdraw", needs: dutySecure, handler: s.withdrawAddress,
			summary: words{EN: "Withdraws that permission.", ZH: "撤回该许可。"},
		},
		{
			pattern: "POST /admin/v1/notices/retry", needs: dutyOperate, handler: s.retryNotices,
			summary: words{
				EN: "Retries delivery to a `platform` immediately. Optionally, `url` selects one address, and `from` " +
					"resends from a notice number.",
				ZH: "立即重试向某个 `platform` 的投递。可用 `url` 选择一个地址，用 `from` 从某个通知编号起重发。",
			},
		},
	}
}

// listRuleRoutes gives an import of institutions the same authorization as a change of the rules.
func (s *Server) listRuleRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/rules", needs: dutyObserve, handler: s.listRules,
			summary: words{EN: "Lists the versions of the rules.", ZH: "列出规则的各个版本。"},
		},
		{
			pattern: "GET /admin/v1/rules/{from}", needs: dutyObserve, handler: s.showRules,
			summary: words{EN: "Returns the version for a day, or the `current` one.", ZH: "返回某一天的版本，或当前（`current`）版本。"},
		},
		{
			pattern: "POST /admin/v1/rules", needs: dutyOperate, handler: s.setRules,
			summary: words{
				EN: "[Applies a version](../rules.md#apply-a-version).",
				ZH: "[启用一个版本](../rules.zh-CN.md#应用一个版本)。",
			},
		},
		{
			pattern: "DELETE /admin/v1/rules/{from}", needs: dutyOperate, handler: s.withdrawRules,
			summary: words{EN: "Withdraws a version.", ZH: "撤回一个版本。"},
		},
		{
			pattern: "GET /admin/v1/institutions", needs: dutyObserve, handler: s.listInstitutions,
			summary: words{EN: "Lists the table of institutions.", ZH: "列出机构表。"},
		},
		{
			pattern: "GET /admin/v1/institutions/{code}", needs: dutyObserve, handler: s.showInstitution,
			summary: words{EN: "Returns one institution.", ZH: "返回一家机构。"},
		},
		{
			pattern: "POST /admin/v1/institutions", needs: dutyOperate, handler: s.importInstitutions,
			summary: words{
				EN: "[Changes the table of institutions](../rules.md#import-through-the-admin-api).",
				ZH: "[更改机构表](../rules.zh-CN.md#通过管理接口导入)。",
			},
		},
		{
			pattern: "POST /admin/v1/institutions/check", needs: dutyOperate, reads: true, handler: s.checkInstitutions,
			summary: words{EN: "Reports what such a request would change.", ZH: "报告此类请求将会更改的内容。"},
		},
	}
}

func (s *Server) listRecoveryRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/recovery", needs: dutyObserve, leaderless: true, handler: s.showRecovery,
			summary: words{
				EN: "Returns the [recovery](recovery.md) report: the lost interval, the progress with each peer region, " +
					"and the tasks.",
				ZH: "返回[恢复处理](recovery.zh-CN.md)报告：丢失时段、与各对端统筹区的进度，以及待办任务。",
			},
		},
		{
			pattern: "POST /admin/v1/recovery/begin", needs: dutyOperate, change: s.beginRecovery,
			summary: words{EN: "Begins the recovery.", ZH: "开始恢复处理。"},
		},
		{
			pattern: "POST /admin/v1/recovery/finish", needs: dutyOperate, change: s.finishRecovery,
			summary: words{EN: "Finishes the recovery and reopens the region.", ZH: "结束恢复处理，并重新开放统筹区。"},
		},
		{
			pattern: "POST /admin/v1/links/{peer}/ignore", needs: dutyOperate,
			change: s.linkChange(eventPeerIgnored, s.ignorePeer),
			summary: words{
				EN: "Stops blocking all requests because of a [pending peer region](recovery.md#pending-peer-regions).",
				ZH: "不再因某个[尚未比对的对端统筹区](recovery.zh-CN.md#尚未完成比对的对端统筹区)而阻止所有请求。",
			},
		},
		{
			pattern: "POST /admin/v1/recovery/attribute", needs: dutyOperate, change: s.attributeHolds,
			summary: words{
				EN: "Attributes up to 200 `holds`, each with a `hold_id` and a `grant_id`.",
				ZH: "归属最多 200 笔冻结（`holds`），每笔带有 `hold_id` 和 `grant_id`。",
			},
		},
		{
			pattern: "POST /admin/v1/holds/{id}/attribute", needs: dutyOperate, change: s.attributeHold,
			summary: words{
				EN: "Sets the `grant_id` of a [recovered hold](recovery.md#alarms).",
				ZH: "设置一笔[找回的冻结](recovery.zh-CN.md#告警)的 `grant_id`。",
			},
		},
	}
}

func (s *Server) listLinkRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/links", needs: dutyObserve, handler: s.listLinks,
			summary: words{
				EN: "Lists the [links](recovery.md#restart-a-single-link) with peer regions, each with its `route` and the " +
					"peer's `name`.",
				ZH: "列出与对端统筹区的[链路](recovery.zh-CN.md#重启单条链路)，每条带有 `route` 和对端的 `name`。",
			},
		},
		{
			pattern: "GET /admin/v1/links/{peer}/differences", needs: dutyObserve, handler: s.listDifferences,
			summary: words{EN: "Lists the records that differ between the two regions.", ZH: "列出两个统筹区之间不一致的记录。"},
		},
		{
			pattern: "POST /admin/v1/links/{peer}/epoch", needs: dutyOperate, change: s.beginLinkOrRecovery,
			summary: words{EN: "Restarts a link with a new epoch.", ZH: "以新纪元重启一条链路。"},
		},
		{
			pattern: "POST /admin/v1/links/{peer}/resume", needs: dutyOperate,
			change:  s.linkChange("link_resumed", s.resumeLink),
			summary: words{EN: "Resumes a link that the peer region has restarted.", ZH: "恢复一条已由对端统筹区重启的链路。"},
		},
		{
			pattern: "POST /admin/v1/links/{peer}/accept", needs: dutyOperate,
			change:  s.linkChange("differences_accepted", acceptDifferences),
			summary: words{EN: "Accepts a link's differences.", ZH: "接受一条链路的差异。"},
		},
		{
			pattern: "GET /admin/v1/index", needs: dutyObserve, handler: s.showIndex,
			summary: words{
				EN: "Returns the progress of a rebuild of this region's index of beneficiaries.",
				ZH: "返回本统筹区使用人索引的重建进度。",
			},
		},
		{
			pattern: "POST /admin/v1/index/rebuild", needs: dutyOperate, handler: s.rebuildIndex,
			summary: words{EN: "Rebuilds that index by querying all regions.", ZH: "通过询问所有统筹区重建该索引。"},
		},
	}
}

package admin

// This file lists the calls about nodes, sessions, operators and keys.

import (
	"net/http/pprof"

	"gongji/docs"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/ops/console"
)

func (s *Server) listStatusRoutes() []route {
	return []route{
		{
			pattern: "GET " + statusPath, needs: dutyObserve, leaderless: true, handler: s.showStatus,
			summary: words{
				EN: "Returns [this node's status](README.md#health-endpoints). With `?core=ask`, it also tests the core " +
					"system. With `nodes=all`, `health` adds the other nodes, the console's problems and all expiries. " +
					"A follower marks its peers with `reachability_unknown`, unless `links=leader` lets it query the leader.",
				ZH: "返回[本节点的状态](README.zh-CN.md#健康检查端点)。带 `?core=ask` 时还会检测核心系统。" +
					"带 `nodes=all` 时，`health` 还包含其他节点、控制台显示的问题和所有到期项目。" +
					"从节点会给各对端标上 `reachability_unknown`，除非带 `links=leader` 让它向主节点查询。",
			},
		},
		{
			pattern: "GET " + bundlePath, needs: dutyOperate, leaderless: true, handler: s.sendBundle,
			summary: words{
				EN: "Returns the [support bundle](README.md#support-bundle) of all reachable nodes as a ZIP file.",
				ZH: "以 ZIP 文件返回所有可连通节点的[诊断包](README.zh-CN.md#诊断包)。",
			},
		},
		{
			pattern: "GET /admin/v1/digest", needs: dutyObserve, leaderless: true, handler: s.showDigest,
			summary: words{EN: "Returns the digest of this node's state.", ZH: "返回本节点状态的摘要。"},
		},
		{
			pattern: "GET /admin/v1/overview", needs: dutyObserve, leaderless: true, handler: s.showOverview,
			summary: words{EN: "Returns an overview of the region's health.", ZH: "返回统筹区运行状况的概览。"},
		},
		{
			pattern: "GET /admin/v1/overview/events", needs: dutyObserve, leaderless: true, noSession: true,
			handler: s.streamOverview,
			summary: words{
				EN: "Streams server-sent events: one `caller`, and then an `overview` every second.",
				ZH: "以服务器推送事件的形式先发送一个 `caller`，此后每秒发送一个 `overview`。",
			},
		},
		{
			pattern: "GET /admin/v1/traffic", needs: dutyObserve, leaderless: true, noSession: true, handler: s.showTraffic,
			summary: words{
				EN: "Returns the [traffic report](#traffic-report). `?span=` is `hour` (the default), `day` or `week`.",
				ZH: "返回[业务量报告](#业务量报告)。`?span=` 可取 `hour`（默认）、`day` 或 `week`。",
			},
		},
		{
			pattern: "POST /admin/v1/clock/acknowledge", needs: dutyOperate, leaderless: true, handler: s.acknowledgeClock,
			summary: words{
				EN: "Confirms that [the clock is correct](nodes.md#confirm-a-clock) after a start or a jump.",
				ZH: "在启动或时钟跳变之后，确认[时钟正确](nodes.zh-CN.md#确认时钟)。",
			},
		},
		{
			pattern: "/debug/pprof/", needs: dutyOperate, leaderless: true, handler: plainHandler(pprof.Index),
			summary: words{EN: "Returns Go profiles.", ZH: "返回 Go 性能分析数据。"},
		},
		{
			pattern: "/debug/pprof/profile", needs: dutyOperate, leaderless: true, handler: plainHandler(pprof.Profile),
			summary: words{EN: "Returns a CPU profile.", ZH: "返回 CPU 性能分析数据。"},
		},
		{
			pattern: "/debug/pprof/trace", needs: dutyOperate, leaderless: true, handler: plainHandler(pprof.Trace),
			summary: words{EN: "Returns an execution trace.", ZH: "返回执行跟踪数据。"},
		},
	}
}

func (s *Server) listSessionRoutes() []route {
	return []route{
		{
			pattern: "POST /admin/v1/challenges", noSession: true, handler: s.sendChallenge,
			summary: words{EN: "Issues the challenge that an operator signs to log in.", ZH: "签发挑战值，供操作员签名登录。"},
		},
		{
			pattern: "POST /admin/v1/sessions", noSession: true, handler: s.logIn,
			summary: words{EN: "Logs in with a signed challenge.", ZH: "凭已签名的挑战值登录。"},
		},
		{
			pattern: "DELETE /admin/v1/sessions", needs: dutyObserve, handler: s.logOut,
			summary: words{EN: "Logs out.", ZH: "退出登录。"},
		},
		{
			pattern: "GET /admin/v1/whoami", needs: dutyObserve, handler: s.showCaller,
			summary: words{EN: "Returns the owner of the session.", ZH: "返回会话的所有者。"},
		},
		{
			pattern: "GET " + console.Path, noSession: true, leaderless: true, handler: plainHandler(console.ServeFile),
			summary: words{EN: "Serves the files of [the console](console.md).", ZH: "提供[控制台](console.zh-CN.md)的文件。"},
		},
		{
			pattern: "GET " + console.ManualPath, noSession: true, leaderless: true,
			handler: plainHandler(console.NewManual(docs.Files)),
			summary: words{EN: "Serves the pages of this manual to the console.", ZH: "向控制台提供本手册的页面。"},
		},
		{
			pattern: "GET /console", noSession: true, leaderless: true, handler: plainHandler(console.Redirect),
			summary: words{EN: "Redirects to the console.", ZH: "重定向到控制台。"},
		},
		{
			pattern: "GET /{$}", noSession: true, leaderless: true, handler: plainHandler(console.Redirect),
			summary: words{EN: "Redirects from the root path to the console.", ZH: "从根路径重定向到控制台。"},
		},
		{
			pattern: "POST /admin/v1/console/codes", needs: dutyObserve, leaderless: true, handler: s.issueCode,
			summary: words{EN: "Issues a `code` for the current session.", ZH: "为当前会话签发一个 `code`。"},
		},
		{
			pattern: "POST /admin/v1/console/sessions", noSession: true, handler: s.redeemCode,
			summary: words{EN: "Exchanges that code for the session's `token`.", ZH: "用该代码换取会话的 `token`。"},
		},
	}
}

func (s *Server) listNodeRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/members", needs: dutyObserve, leaderless: true, handler: s.listMembers,
			summary: words{
				EN: "Lists [the nodes](nodes.md#members) and the latest membership change.",
				ZH: "列出[各节点](nodes.zh-CN.md#成员)和最近一次成员变更。",
			},
		},
		{
			pattern: "POST /admin/v1/members", needs: dutySecure, change: s.addMember,
			summary: words{
				EN: "Adds a node. The body is `{\"id\", \"fingerprint\"}` for an invited node, or else `{\"id\", \"peer\"}`.",
				ZH: "添加节点。受邀节点的请求体为 `{\"id\", \"fingerprint\"}`，其他节点为 `{\"id\", \"peer\"}`。",
			},
		},
		{
			pattern: "POST /admin/v1/members/{id}/replace", needs: dutySecure, change: s.addMember,
			summary: words{
				EN: "Replaces a node. The body is the same as for adding the new node.",
				ZH: "替换节点。请求体与添加该新节点时相同。",
			},
		},
		{
			pattern: "POST /admin/v1/members/{id}/move", needs: dutySecure, change: s.moveMember,
			summary: words{EN: "Changes a node's address. The body is `{\"peer\"}`.", ZH: "更改节点的地址。请求体为 `{\"peer\"}`。"},
		},
		{
			pattern: "POST /admin/v1/members/{id}/remove", needs: dutySecure, change: s.removeMember,
			summary: words{EN: "Removes a node.", ZH: "移除节点。"},
		},
		{
			pattern: "POST /admin/v1/members/cancel", needs: dutySecure, handler: s.cancelMembers,
			summary: words{EN: "Cancels the change that is in progress.", ZH: "取消正在进行的变更。"},
		},
		{
			pattern: "POST /admin/v1/leadership/hand-over", needs: dutyOperate, reason: true, handler: s.handOver,
			summary: words{
				EN: "[Transfers leadership](nodes.md#hand-over-and-drain). The body `{\"to\": ID}` is optional.",
				ZH: "[移交主节点](nodes.zh-CN.md#移交和排空)。请求体 `{\"to\": ID}` 可省略。",
			},
		},
		{
			pattern: "GET /admin/v1/drain", needs: dutyObserve, leaderless: true, handler: s.showDrain,
			summary: words{
				EN: "Returns whether this node is [drained](nodes.md#hand-over-and-drain).",
				ZH: "返回本节点是否已[排空](nodes.zh-CN.md#移交和排空)。",
			},
		},
		{
			pattern: "POST /admin/v1/drain", needs: dutyOperate, reason: true, leaderless: true, handler: s.setDrain,
			summary: words{EN: "Drains this node.", ZH: "排空本节点。"},
		},
		{
			pattern: "DELETE /admin/v1/drain", needs: dutyOperate, reason: true, leaderless: true, handler: s.setDrain,
			summary: words{EN: "Returns this node to service.", ZH: "让本节点恢复服务。"},
		},
	}
}

func (s *Server) listOperatorRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/operators", needs: dutyObserve, handler: s.listOperators,
			summary: words{EN: "Lists all operators.", ZH: "列出所有操作员。"},
		},
		{
			pattern: "POST /admin/v1/operators", needs: dutySecure, change: s.putOperator,
			summary: words{EN: "Adds or changes an operator.", ZH: "添加或更改操作员。"},
		},
		{
			pattern: "POST /admin/v1/operators/{name}/lock", needs: dutySecure, handler: s.takeRights(access.OperatorLocked),
			summary: words{EN: "Locks an operator.", ZH: "锁定操作员。"},
		},
		{
			pattern: "POST /admin/v1/operators/{name}/unlock", needs: dutySecure, change: s.unlockOperator,
			summary: words{EN: "Unlocks an operator.", ZH: "解锁操作员。"},
		},
		{
			pattern: "POST /admin/v1/operators/{name}/remove", needs: dutySecure, handler: s.takeRights(access.OperatorRemoved),
			summary: words{EN: "Removes an operator.", ZH: "移除操作员。"},
		},
		{
			pattern: "GET /admin/v1/acts", needs: dutyObserve, handler: s.listActs,
			summary: words{EN: "Lists approval requests.", ZH: "列出双人操作。"},
		},
		{
			pattern: "GET /admin/v1/acts/{id}", needs: dutyObserve, handler: s.showAct,
			summary: words{EN: "Returns one approval request.", ZH: "返回一项双人操作。"},
		},
		{
			pattern: "POST /admin/v1/acts/{id}/approve", needs: dutyObserve, decides: true, handler: s.approveAct,
			summary: words{EN: "Approves a request.", ZH: "批准一项双人操作。"},
		},
		{
			pattern: "POST /admin/v1/acts/{id}/reject", needs: dutyObserve, decides: true, handler: s.rejectAct,
			summary: words{EN: "Rejects a request.", ZH: "驳回一项双人操作。"},
		},
	}
}

func (s *Server) listKeyRoutes() []route {
	return []route{
		{
			pattern: "GET /admin/v1/directory/{version}", needs: dutyObserve, handler: s.showDirectory,
			summary: words{
				EN: "Returns a signed [version of the directory](directory.md#old-versions) that this region has applied.",
				ZH: "返回本统筹区采用过的某个已签名的[成员目录版本](directory.zh-CN.md#旧版本)。",
			},
		},
		{
			pattern: "POST /admin/v1/directory", needs: dutySecure, change: s.setDirectory,
			summary: words{
				EN: "Uploads a [directory](directory.md#age-and-expiry) manually.",
				ZH: "手动上传[成员目录](directory.zh-CN.md#时效与到期)。",
			},
		},
		{
			pattern: "GET /admin/v1/keyring", needs: dutySecure, leaderless: true, handler: s.listKeys,
			summary: words{EN: "Lists the [keys](keys.md#destroy-a-key).", ZH: "列出[密钥](keys.zh-CN.md#销毁密钥)。"},
		},
		{
			pattern: "GET /admin/v1/keyring/nodes", needs: dutySecure, handler: s.listNodeKeys,
			summary: words{
				EN: "Lists the [signing and encryption keys](keys.md#replace-signing-and-encryption-keys) that each node " +
					"has.",
				ZH: "列出每个节点持有的[签名密钥和加密密钥](keys.zh-CN.md#更换签名密钥和加密密钥)。",
			},
		},
		{
			pattern: "POST /admin/v1/keyring/{id}/destroy", needs: dutySecure, change: s.destroyKey,
			summary: words{
				EN: "Destroys a key. The body is `{\"id\": …, \"reason\": …}`.",
				ZH: "销毁密钥。请求体为 `{\"id\": …, \"reason\": …}`。",
			},
		},
		{
			pattern: "GET /admin/v1/keyring/destroyed", needs: dutySecure, handler: s.listDestructions,
			summary: words{EN: "Lists the orders to destroy keys.", ZH: "列出销毁密钥的指令。"},
		},
		{
			pattern: "GET /admin/v1/keys/rotation", needs: dutyObserve, handler: s.showRotation,
			summary: words{
				EN: "Returns the status of the [key rotation](keys.md#replace-keys-at-rest).",
				ZH: "返回[密钥轮换](keys.zh-CN.md#更换静态数据密钥)的状态。",
			},
		},
		{
			pattern: "POST /admin/v1/keys/rotate", needs: dutySecure, handler: s.startRotation,
			summary: words{EN: "Starts a rotation.", ZH: "开始轮换。"},
		},
		{
			pattern: "POST /admin/v1/keys/rotation/cancel", needs: dutySecure, handler: s.cancelRotation,
			summary: words{EN: "Cancels a rotation.", ZH: "取消轮换。"},
		},
	}
}

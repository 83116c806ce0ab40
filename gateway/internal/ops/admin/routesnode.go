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
		{pattern: "GET " + statusPath, needs: dutyObserve, leaderless: true, handler: s.showStatus},
		{pattern: "GET " + bundlePath, needs: dutyOperate, leaderless: true, handler: s.sendBundle},
		{pattern: "GET /admin/v1/digest", needs: dutyObserve, leaderless: true, handler: s.showDigest},
		{pattern: "GET /admin/v1/overview", needs: dutyObserve, leaderless: true, handler: s.showOverview},
		{
			pattern: "GET /admin/v1/overview/events", needs: dutyObserve, leaderless: true, noSession: true,
			handler: s.streamOverview,
		},
		{pattern: "GET /admin/v1/traffic", needs: dutyObserve, leaderless: true, noSession: true, handler: s.showTraffic},
		{pattern: "POST /admin/v1/clock/acknowledge", needs: dutyOperate, leaderless: true, handler: s.acknowledgeClock},
		{pattern: "/debug/pprof/", needs: dutyOperate, leaderless: true, handler: plainHandler(pprof.Index)},
		{pattern: "/debug/pprof/profile", needs: dutyOperate, leaderless: true, handler: plainHandler(pprof.Profile)},
		{pattern: "/debug/pprof/trace", needs: dutyOperate, leaderless: true, handler: plainHandler(pprof.Trace)},
	}
}

func (s *Server) listSessionRoutes() []route {
	return []route{
		{pattern: "POST /admin/v1/challenges", noSession: true, handler: s.sendChallenge},
		{pattern: "POST /admin/v1/sessions", noSession: true, handler: s.logIn},
		{pattern: "DELETE /admin/v1/sessions", needs: dutyObserve, handler: s.logOut},
		{pattern: "GET /admin/v1/whoami", needs: dutyObserve, handler: s.showCaller},
		{pattern: "GET " + console.Path, noSession: true, leaderless: true, handler: plainHandler(console.ServeFile)},
		{
			pattern: "GET " + console.ManualPath, noSession: true, leaderless: true,
			handler: plainHandler(console.NewManual(docs.Files)),
		},
		{pattern: "GET /console", noSession: true, leaderless: true, handler: plainHandler(console.Redirect)},
		{pattern: "GET /{$}", noSession: true, leaderless: true, handler: plainHandler(console.Redirect)},
		{pattern: "POST /admin/v1/console/codes", needs: dutyObserve, leaderless: true, handler: s.issueCode},
		{pattern: "POST /admin/v1/console/sessions", noSession: true, handler: s.redeemCode},
	}
}

func (s *Server) listNodeRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/members", needs: dutyObserve, leaderless: true, handler: s.listMembers},
		{pattern: "POST /admin/v1/members", needs: dutySecure, change: s.addMember},
		{pattern: "POST /admin/v1/members/{id}/replace", needs: dutySecure, change: s.addMember},
		{pattern: "POST /admin/v1/members/{id}/move", needs: dutySecure, change: s.moveMember},
		{pattern: "POST /admin/v1/members/{id}/remove", needs: dutySecure, change: s.removeMember},
		{pattern: "POST /admin/v1/members/cancel", needs: dutySecure, handler: s.cancelMembers},
		{pattern: "POST /admin/v1/leadership/hand-over", needs: dutyOperate, reason: true, handler: s.handOver},
		{pattern: "GET /admin/v1/drain", needs: dutyObserve, leaderless: true, handler: s.showDrain},
		{pattern: "POST /admin/v1/drain", needs: dutyOperate, reason: true, leaderless: true, handler: s.setDrain},
		{pattern: "DELETE /admin/v1/drain", needs: dutyOperate, reason: true, leaderless: true, handler: s.setDrain},
	}
}

func (s *Server) listOperatorRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/operators", needs: dutyObserve, handler: s.listOperators},
		{pattern: "POST /admin/v1/operators", needs: dutySecure, change: s.putOperator},
		{pattern: "POST /admin/v1/operators/{name}/lock", needs: dutySecure, handler: s.takeRights(access.OperatorLocked)},
		{pattern: "POST /admin/v1/operators/{name}/unlock", needs: dutySecure, change: s.unlockOperator},
		{pattern: "POST /admin/v1/operators/{name}/remove", needs: dutySecure, handler: s.takeRights(access.OperatorRemoved)},
		{pattern: "GET /admin/v1/acts", needs: dutyObserve, handler: s.listActs},
		{pattern: "GET /admin/v1/acts/{id}", needs: dutyObserve, handler: s.showAct},
		{pattern: "POST /admin/v1/acts/{id}/approve", needs: dutyObserve, decides: true, handler: s.approveAct},
		{pattern: "POST /admin/v1/acts/{id}/reject", needs: dutyObserve, decides: true, handler: s.rejectAct},
	}
}

func (s *Server) listKeyRoutes() []route {
	return []route{
		{pattern: "GET /admin/v1/directory/{version}", needs: dutyObserve, handler: s.showDirectory},
		{pattern: "POST /admin/v1/directory", needs: dutySecure, change: s.setDirectory},
		{pattern: "GET /admin/v1/keyring", needs: dutySecure, leaderless: true, handler: s.listKeys},
		{pattern: "GET /admin/v1/keyring/nodes", needs: dutySecure, handler: s.listNodeKeys},
		{pattern: "POST /admin/v1/keyring/{id}/destroy", needs: dutySecure, change: s.destroyKey},
		{pattern: "GET /admin/v1/keyring/destroyed", needs: dutySecure, handler: s.listDestructions},
		{pattern: "GET /admin/v1/keys/rotation", needs: dutyObserve, handler: s.showRotation},
		{pattern: "POST /admin/v1/keys/rotate", needs: dutySecure, handler: s.startRotation},
		{pattern: "POST /admin/v1/keys/rotation/cancel", needs: dutySecure, handler: s.cancelRotation},
	}
}

package admin

// This file adds the node's readiness, its findings, the open money alarms and the overdue work to the status.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/support/finding"
)

// isThorough reports whether a status request asks for the checks that are too expensive to poll.
func isThorough(q *http.Request) bool { return q.URL.Query().Get("core") == "ask" }

func (s *Server) addFindings(ctx context.Context, out *admin.Status) {
	reasons, warnings := s.Service.Ready()
	out.Readiness = &admin.Readiness{Ready: len(reasons) == 0, Reasons: reasons, Warnings: warnings}
	out.HasHealthCheck = true
	out.Keys = overview.ListOwnKeys(s.Ledger.InForce(), s.Now())
	out.Jobs = leader.JobsOf(s.Log).List()
	var work admin.Work
	_, _, err := s.Service.ReadAnyState(ctx, func(v ledger.View) error {
		for _, p := range policy.PremiumPurposes() {
			if r, _ := v.Season(p); r != nil && r.After != "" && out.Log.State == "leader" {
				name := admin.Words{EN: "collection of " + string(p), ZH: "代缴 " + string(p)}
				out.Jobs = append(out.Jobs, admin.Job{Name: name, Done: int64(r.Waiting + r.Paid + r.Skipped + r.Failed)})
			}
		}
		var failed error
		work, failed = s.newJudge().ListWork(v, true,
			func(*access.ActRecord) (admin.Words, *admin.ActSummary) { return admin.Words{}, nil })
		return failed
	})
	if out.Findings = append(s.ListFindings(), overview.JudgeWork(work)...); err != nil {
		out.Findings = append(out.Findings, fitness.Export("", admin.StepMoney,
			finding.Fail("the open work cannot be read", "无法读取未结事项").
				Show(err.Error()).
				Fix("Check the node's log.", "请查看该节点的日志。")))
	}
	out.Readiness.Warnings = slices.DeleteFunc(warnings, func(w string) bool { // /readyz repeats some findings
		return slices.ContainsFunc(out.Findings, func(f admin.Finding) bool {
			return strings.HasPrefix(w, f.What.EN) || f.Step == "kafka" && strings.HasPrefix(w, f.Fix.EN)
		})
	})
}

// ListFindings returns this node's findings, except those about open work. It needs no leader, and is cheap enough for
// the console to call it every second.
func (s *Server) ListFindings() []admin.Finding {
	in := s.Ledger.InForce()
	roots := s.findRoots(in)
	return slices.Concat(s.Findings(), overview.JudgeOwnKeys(in, s.Now()), s.judgeStaff(), s.adviseUpkeep(in),
		overview.AdviseClearing(in), s.listObstacle(in), s.adviseCenter(in), s.adviseSafe(in), s.tokens.Findings(s.Now()),
		s.judgeWideKeys(in), overview.JudgePremiumYears(in.Rules, s.Now()),
		overview.AdviseRoots(s.Config.NodeID, roots.Threshold, len(roots.Keys)))
}

// findRoots returns the root keys that this node uses under the directory in force.
func (s *Server) findRoots(in ledger.InForce) federation.Roots {
	if in.Directory == nil {
		return s.Roots
	}
	return in.Directory.RootChain().Current(s.Sealer, s.Roots)
}

// judgeStaff checks that each kind of approval has two persons. A follower leaves this to the leader, because its own
// state may be old.
func (s *Server) judgeStaff() []admin.Finding {
	if s.Config.Operators.None || !leader.Leads(s.Log) {
		return nil
	}
	active, known := make(map[operator.Role]int), 0
	var tokenless []string
	err := s.Log.ReadStale(func(r consensus.Reader) error {
		return s.Ledger.View(r).Operators(func(o *access.OperatorRecord) bool {
			if known++; o.State != access.OperatorActive {
				return true
			}
			if !o.Registration.HasToken() {
				tokenless = append(tokenless, o.Registration.Name)
			}
			if o.Registration.HasToken() || !s.Config.Operators.RequireCertificates {
				active[o.Role]++
			}
			return true
		})
	})
	if err != nil || known == 0 { // the node is not ready, or has yet to import the first officers
		return nil
	}
	out := s.adviseTokens(tokenless)
	need := func(role operator.Role, least int, en, zh string) {
		if active[role] < least {
			f := finding.Warn(en, zh).Fix("Add or unlock a person with that role. See docs/operations/operators.md.",
				"请添加或解锁该角色的人员，见 docs/operations/operators.md。")
			if role == operator.RoleSecurity {
				f = finding.Fail(en, zh).Fix(adviceOfficer, adviceOfficerZH)
			}
			out = append(out, fitness.Export("", "staff", f.Show(fmt.Sprintf("%s: %d", role, active[role]))))
		}
	}
	need(operator.RoleSecurity, 2, "fewer than two security officers are active", "在任的安全管理员不足两人")
	need(operator.RoleOperator, 2, overview.TooFewOperators, "在任的操作员不足两人")
	need(operator.RoleAuditor, 1, "no auditor is active", "没有在任的审计员")
	return out
}

// adviseTokens names the people whom operators.require_certificates locks out, also before it is set.
func (s *Server) adviseTokens(tokenless []string) []admin.Finding {
	if s.Config.Operators.CAFile == "" || len(tokenless) == 0 {
		return nil
	}
	return []admin.Finding{fitness.Export("", "staff",
		finding.Warn("some operators have no token", "部分操作员没有 UKey").
			Show(strings.Join(tokenless, ", ")).
			Fix("Enroll them with tokens. They cannot log in while operators.require_certificates is set.",
				"请用 UKey 为其重新登记。设置 operators.require_certificates 后，他们无法登录。"))}
}

// adviseUpkeep warns a region whose key backups only its staff know of.
func (s *Server) adviseUpkeep(in ledger.InForce) []admin.Finding {
	if s.Config.Operators.None || !leader.Leads(s.Log) || in.Upkeep != nil {
		return nil
	}
	return []admin.Finding{fitness.Export("", "upkeep",
		finding.Warn("upkeep is off, so the backup of the keys cannot be checked",
			"未启用自动维护，无法检查密钥备份").
			Fix("Switch it on with gateway region upkeep.", "请用 gateway region upkeep 启用。"))}
}

// adviseCenter warns a restored clearing center immediately. Its alarm follows only at the center's next turn.
func (s *Server) adviseCenter(in ledger.InForce) []admin.Finding {
	center, epoch := in.Center()
	if !leader.Leads(s.Log) || epoch == 0 || center != in.Self || in.History.InRecovery() {
		return nil
	}
	book, err := leader.ReadOwnState(s.Log, s.Ledger, ledger.View.CenterBook)
	if err != nil || book.Epoch != epoch || book.IsCurrent(in) {
		return nil
	}
	return []admin.Finding{fitness.Export("", "clearing",
		finding.Warn("the clearing center was restored, and has stopped settling",
			"清算中心做过还原，已停止结算").
			Fix("Ask the federation authority to name the center again. See docs/operations/clearing.md.",
				"请联盟办公室重新指定清算中心，见 docs/operations/clearing.md。"))}
}

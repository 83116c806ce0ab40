package admin

// This file rejects requests that no security officer could approve, and names the remedy. The log checks each request
// again when it is approved.

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const (
	adviceOfficer = "Add an officer's card with a new name to operators.file on every node, and restart the nodes. " +
		"See docs/operations/operators.md."
	adviceOfficerZH = "请在每个节点的 operators.file 中加入一份使用新名称的安全管理员登记文件，然后重启节点。" +
		"参见 docs/operations/operators.zh-CN.md。"
)

// staff has all operators by name.
type staff map[string]*access.OperatorRecord

func (s *Server) readStaff(ctx context.Context) (staff, error) {
	all := staff{}
	return all, s.readState(ctx, func(v ledger.View) error {
		return v.Operators(func(o *access.OperatorRecord) bool {
			all[o.Registration.Name] = o
			return true
		})
	})
}

// countOfficers counts the active security officers.
func (all staff) countOfficers(except ...string) int {
	n := 0
	for name, o := range all {
		if o.Role == operator.RoleSecurity && o.State == access.OperatorActive && !slices.Contains(except, name) {
			n++
		}
	}
	return n
}

// findSubject returns the name of the operator whom a command changes. It is empty for other commands.
func findSubject(c state.Command) string {
	switch c := c.(type) {
	case *access.PutOperator:
		return c.Registration.Name
	case *access.SetOperatorState:
		return c.Name
	}
	return ""
}

// checkApprovable checks a command that the caller proposes to the other security officers.
func (s *Server) checkApprovable(ctx context.Context, c state.Command) error {
	all, err := s.readStaff(ctx)
	if err != nil {
		return err
	}
	by, name := callerOf(ctx).name, findSubject(c)
	if all.countOfficers(by) == 0 {
		return refuseWith(code.WrongState,
			"Nobody could approve this request, because you are the only active security officer. "+adviceOfficer,
			"您是唯一有效的安全管理员，因此无人能批准该申请。"+adviceOfficerZH)
	}
	if o := all[name]; o != nil && o.State == access.OperatorRemoved {
		return refuseWith(code.WrongState, "This operator was removed permanently. Enroll the person with a new name.",
			"该操作员已被永久移除。请用新的名称重新登记。")
	}
	switch c := c.(type) {
	case *access.PutOperator:
		return all.checkCard(c)
	case *access.SetOperatorState:
		return all.checkUnlocking(c)
	}
	return nil
}

func (all staff) checkCard(c *access.PutOperator) error {
	name := c.Registration.Name
	for other, o := range all {
		if other != name && bytes.Equal(o.Registration.Public, c.Registration.Public) {
			return refuseWith(code.Conflict, "Another operator has this key. Enroll again with a new key folder or token.",
				"该密钥已属于其他操作员。请使用新的密钥目录或 UKey 重新登记。")
		}
	}
	switch {
	case !c.Role.Valid():
		return refuseInvalid("The role must be observer, operator, security_officer or auditor.",
			"角色须为 observer、operator、security_officer 或 auditor。")
	case name != c.By && all.countOfficers(c.By, name) > 0:
		return nil
	case c.Role != operator.RoleSecurity:
		return refuseWith(code.Forbidden,
			"Only two other security officers can change an officer's role. If the region has only two, add a third first.",
			"安全管理员的角色只能由另外两名安全管理员更改。如果本统筹区只有两名，请先添加第三名。")
	case name != c.By:
		return refuseWith(code.Forbidden, fmt.Sprintf("Nobody could approve this request, because %[1]s is the only other "+
			"security officer. %[1]s must propose the card, and you approve it. If %[1]s can no longer log in, run "+
			"gateway operators lock %[1]s. ", name)+adviceOfficer,
			fmt.Sprintf("除您之外只有 %[1]s 一名安全管理员，因此无人能批准该申请。须由 %[1]s 本人提交登记文件，再由您批准。"+
				"如果 %[1]s 已无法登录，请先执行 gateway operators lock %[1]s。", name)+adviceOfficerZH)
	}
	return nil
}

func (all staff) checkUnlocking(c *access.SetOperatorState) error {
	switch {
	case all[c.Name] == nil:
		return refuseWith(code.NotFound, "There is no such operator. See gateway operators list.",
			"没有该操作员。请查看 gateway operators list。")
	case c.Name == c.By || all.countOfficers(c.By, c.Name) == 0:
		return refuseWith(code.Forbidden, "Only two other security officers can unlock an officer. A lockout after wrong "+
			"passphrases ends automatically after 30 minutes. For a forgotten passphrase, see docs/operations/operators.md.",
			"安全管理员只能由另外两名安全管理员解锁。因口令错误导致的锁定会在 30 分钟后自动解除。"+
				"如已忘记口令，请参见 docs/operations/operators.zh-CN.md。")
	}
	return nil
}

// checkApprover rejects a person who cannot approve a pending request, which then remains open for another.
func checkApprover(a *access.ActRecord, name string) error {
	if a.By == name {
		return refuseWith(code.Forbidden, "You cannot approve your own request. A second person must approve it.",
			"不能批准本人发起的操作，须由另一人批准。")
	}
	if a.Change == nil || name == "" {
		return nil
	}
	c, err := ledger.DecodeCommand(a.Change.Command)
	if err == nil && findSubject(c) == name {
		return refuseWith(code.Forbidden, "You cannot approve a request about yourself. Another security officer must "+
			"approve it.", "不能批准涉及本人的申请，须由另一名安全管理员批准。")
	}
	return err
}

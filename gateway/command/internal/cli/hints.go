package cli

// This file adds advice that only the command line can give to a node's error responses.

import (
	"cmp"
	"strings"

	"gongji/gateway/internal/domain/code"
	"gongji/internal/bilingual"
)

const (
	hintSession = "You are not logged in, or your session has expired. Run gateway login. / " +
		"会话不存在或已失效，请先执行 gateway login。"
	hintLogin = "The login failed. Check --name, --key or --certificate, --passphrase-file, and that the operator is " +
		"active in this region. / 登录失败。请核对 --name、--key 或 --certificate、--passphrase-file，并确认该操作员在本统筹区处于有效状态。"
	hintListener = "Check that --admin is the node's admin listener (listen.admin), not the platform API. / " +
		"请确认 --admin 是节点的管理端口（listen.admin），而不是平台接口。"
	hintActID  = "Run gateway acts list to see the IDs of the approval requests. / 请用 gateway acts list 查看复核申请的编号。"
	hintDigest = "Check --digest. It must be the 64 hexadecimal digits that gateway acts show prints for this request. " +
		"/ 请核对 --digest，应为 gateway acts show 显示的该申请的 64 位十六进制摘要。"
	hintActState = "This approval request is no longer pending. Run gateway acts show to see its result. / " +
		"该复核申请已结束，请用 gateway acts show 查看结果。"
	hintLinkState = "Run gateway links list to see the state of the link. An active link does not need this command. / " +
		"请用 gateway links list 查看链路状态。正常的链路无需执行此命令。"
	hintUnknown     = "A change may have been carried out. Check that before you repeat it. / 变更可能已经执行，请先核实再重试。"
	hintPlatformKey = "Run gateway platforms list to see the key IDs. / 请用 gateway platforms list 查看密钥编号。"
)

type hintKey struct {
	command string
	code    code.Code
}

var hints = map[hintKey]string{
	{"login", code.Unauthenticated}:       hintLogin,
	{"login", code.NotFound}:              hintListener,
	{"status", code.NotFound}:             hintListener,
	{"watch", code.NotFound}:              hintListener,
	{"whoami", code.NotFound}:             hintListener,
	{"acts show", code.NotFound}:          hintActID,
	{"acts approve", code.NotFound}:       hintActID,
	{"acts approve", code.InvalidRequest}: hintDigest,
	{"acts approve", code.Conflict}:       hintDigest,
	{"acts approve", code.WrongState}:     hintActState,
	{"acts reject", code.NotFound}:        hintActID,
	{"acts reject", code.InvalidRequest}:  hintDigest,
	{"acts reject", code.Conflict}:        hintDigest,
	{"acts reject", code.WrongState}:      hintActState,
	{"links resume", code.WrongState}:     hintLinkState,
	{"links accept", code.WrongState}:     hintLinkState,
	{"platforms revoke", code.NotFound}:   hintPlatformKey,
}

// chooseHint returns the advice for an error code in a command such as "acts show". It is empty if there is none.
func chooseHint(command string, c code.Code) string {
	hint := hints[hintKey{command, c}]
	if hint == "" && c == code.Unauthenticated {
		return hintSession
	}
	if c == code.Timeout {
		return hintUnknown
	}
	return hint
}

// adviseScheme adds a line of advice to err if the address of the admin API has no scheme.
func (r Remote) adviseScheme(err error) error {
	if strings.Contains(r.Admin, "://") {
		return err
	}
	return Errorf("%w\nBegin the --admin address with http:// or https://. / --admin 地址须以 http:// 或 https:// 开头。", err)
}

// DemandHTTPS returns the error for an http:// address of a node that uses TLS.
func (p *Program) DemandHTTPS() error {
	return bilingual.Errorf(
		"the node's address must begin with https://. Correct --admin, or the line admin of your profile in %s. "+
			"You do not need to enroll again",
		"节点地址须以 https:// 开头。请更正 --admin，或更正 %s 中您的连接配置的 admin 一行，无须重新登记",
		cmp.Or(p.ProfilePath(), "profiles.yaml"))
}

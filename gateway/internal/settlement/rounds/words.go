package rounds

// Error says why something is not cleared or confirmed. The values travel between regions.
type Error string

// The errors; Words explains each.
const (
	ErrVersion   Error = "version"
	ErrSilent    Error = "silent"
	ErrForm      Error = "form"
	ErrBusy      Error = "busy"
	ErrDiffers   Error = "differs"
	ErrSignature Error = "signature"
	ErrTransfer  Error = "transfer"
	ErrReference Error = "reference"
	ErrMarked    Error = "marked"

	ErrRemoved    Error = "removed"
	ErrDoNotPay   Error = "do_not_pay"
	ErrNotStopped Error = "not_stopped"
	ErrCloseOut   Error = "close_out"
	ErrItem       Error = "item"
	ErrEnd        Error = "end"

	ErrAgent       Error = "agent"
	ErrBehind      Error = "behind"
	ErrStalled     Error = "stalled"
	ErrUnconfirmed Error = "unconfirmed"
)

var errorWords = map[Error][2]string{
	ErrVersion: {"The region is still converting its stored data. Try again later.", "该统筹区仍在转换存量数据，请稍后重试。"},
	ErrSilent: {
		"The region does not respond. Check the link with gateway links list.",
		"该统筹区未应答，请用 gateway links list 检查链路。",
	},
	ErrForm: {
		"A clearing message between the regions is invalid. Compare their versions and clocks.",
		"清算报文无效，请核对双方版本和时钟。",
	},
	ErrBusy: {
		"Another round is being signed, or more days have been closed in the meantime. See gateway clearing show, and " +
			"try again.",
		"另一批次正在签署或刚有业务日关账，请查看 gateway clearing show 后重试。",
	},
	ErrDiffers: {
		"The two regions have not closed or cleared the same days. Run gateway reconcile show and gateway clearing show " +
			"in both regions.",
		"双方已关账或已清算的业务日不一致，请双方查看 gateway reconcile show 和 gateway clearing show。",
	},
	ErrSignature: {"A signature does not verify. Compare the regions' directories.", "签名验证失败，请核对各方的目录。"},
	ErrTransfer: {
		"This region has no such transfer. Give the round, peer and amount exactly as gateway clearing show lists them.",
		"本统筹区没有这笔划款，请按 gateway clearing show 所列填写批次、对方和金额。",
	},
	ErrReference: {"Give a reference of 1 to 64 printable bytes.", "请填写流水号或文号：1 至 64 字节的可见字符。"},
	ErrMarked: {
		"This region has already confirmed the transfer. To correct that, first run gateway clearing reverse.",
		"本统筹区已确认过该划款。如需更正，请先执行 gateway clearing reverse。",
	},
	ErrAgent: {
		"The transfers of the region's province go through an agent that cannot take part. Try again when that agent is " +
			"available.",
		"该统筹区所在省份的省级清算方未能参与清算，请在其恢复后重试。",
	},
	ErrBehind: {
		"The region has lost an earlier round. Run gateway clearing run there, and then try again.",
		"该统筹区丢失了此前的批次。请先在该统筹区执行 gateway clearing run，然后重试。",
	},
	ErrStalled: {
		"The region did not confirm a recent round, so it is cleared after the others. Run gateway clearing run again.",
		"该统筹区近期有批次未予确认，因此在其他各方之后清算。请再次执行 gateway clearing run。",
	},
	ErrUnconfirmed: {
		"Not all parties have confirmed this round. It cannot be accepted, and it can be rejected only two hours after it " +
			"began. Run gateway clearing run when the missing regions are available.",
		"该批次尚未获得各方确认，不能接受，且发起两小时后才能作废。请在未确认的统筹区恢复后执行 gateway clearing run。",
	},
	ErrRemoved: {
		"The directory no longer lists this pair of regions. Ask the federation authority to list both again, or use " +
			"gateway clearing close-out.",
		"目录中已无此统筹区对，请联盟办公室重新列入双方，或使用 gateway clearing close-out。",
	},
	ErrDoNotPay: {
		"This round must not be paid. Reach an agreement with the other regions in the round, then run gateway clearing " +
			"accept or reject.",
		"该批次不得付款。请与批次内其他统筹区商定后执行 gateway clearing accept 或 reject。",
	},
	ErrNotStopped: {
		"Specify a round that gateway clearing show lists under \"do not pay\".",
		"请指定 gateway clearing show 中列为“不得付款”的批次。",
	},
	ErrCloseOut: {
		"Specify a region that is closed or whose pair was removed from the directory, and that has signed but uncleared " +
			"days in past months.",
		"请指定已关闭或开通对已从目录移除、且以往月份尚有已关账未清算业务日的统筹区。",
	},
	ErrItem: {
		"Specify the hold (h-…) of an open item that gateway clearing show lists under \"irregular\", or of a settled " +
			"item whose resolution you want to change. A suspense item is settled only once. The ID of a " +
			"core_lacks item ends with /c. For a failed refund or a double payment, specify the ID of its open alarm.",
		"请指定 gateway clearing show 中“异常项”所列、尚未了结或需更正了结方式的冻结号（h-…）。挂账款项只能了结一次。core_lacks 项的编号以 /c 结尾。" +
			"退费失败或重复支付，请指定其未关闭告警的编号。",
	},
	ErrEnd: {
		"Resolve a shortfall, claim or core_lacks as paid or written_off. For the capture of a cancelled payment, have " +
			"the platform refund it, or resolve it as written_off. Resolve a suspense item as paid or returned.",
		"短款、追索和 core_lacks 以 paid 或 written_off 了结；已取消支付的扣款由平台退费，或以 written_off 了结；挂账款项以 paid 或 returned 了结。",
	},
}

// Error is cause and cure in English.
func (e Error) Error() string { return "clearing: " + errorWords[e][0] }

// Words are cause and cure in English and Chinese.
func (e Error) Words() (string, string) { return errorWords[e][0], errorWords[e][1] }

// IsKnown reports whether this version defines the error, which a peer may have sent.
func (e Error) IsKnown() bool { return errorWords[e][0] != "" }

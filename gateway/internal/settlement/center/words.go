package center

// Error says why a step with the center has failed. The values travel between regions.
type Error string

// The errors; Words explains each.
const (
	ErrVersion   Error = "version"
	ErrForm      Error = "form"
	ErrEpoch     Error = "epoch"
	ErrHalted    Error = "halted"
	ErrMajority  Error = "majority"
	ErrChanged   Error = "changed"
	ErrSignature Error = "signature"
	ErrUnknown   Error = "unknown"
	ErrExtract   Error = "extract"
	ErrForked    Error = "forked"
	ErrLate      Error = "late"

	ErrNotDisputed Error = "not_disputed"
	ErrNotFinal    Error = "not_final"
	ErrCorrection  Error = "correction"
	ErrApprover    Error = "approver"
)

var errorWords = map[Error][2]string{
	ErrVersion: {"The region is still converting its stored data. Try again later.", "该统筹区仍在转换存量数据，请稍后重试。"},
	ErrForm: {
		"A message about settlements is invalid. Compare the versions and clocks of this region and the center.",
		"结算报文无效，请核对本统筹区与清算中心的版本和时钟。",
	},
	ErrEpoch: {
		"The regions' directories name different centers or epochs. Install the newest directory in both.",
		"双方目录中的清算中心或纪元不一致，请双方安装最新目录。",
	},
	ErrHalted: {
		"The center was restored. The federation authority must name it again with gateway directory alias --center.",
		"清算中心做过还原，须由联盟办公室用 gateway directory alias --center 重新指定。",
	},
	ErrMajority: {
		"The center is waiting for a majority of the members. Check its links.",
		"清算中心正在等待过半数成员响应，请检查其链路。",
	},
	ErrChanged:   {"The settlements have changed in the meantime. Try again.", "结算记录刚有变动，请重试。"},
	ErrSignature: {"A signature does not verify. Compare the regions' directories.", "签名验证失败，请核对各方的目录。"},
	ErrUnknown: {
		"The region does not have that settlement yet. Try again in ten minutes.", "该统筹区尚未取得该结算单，请十分钟后重试。",
	},
	ErrExtract: {
		"The region's extract does not agree with its days. See gateway clearing show in that region.",
		"该统筹区的结算明细与其业务日不符，请在该统筹区查看 gateway clearing show。",
	},
	ErrForked: {
		"The center's settlements contradict those that this region has stored. See the alarm center_forked.",
		"清算中心的结算单与本统筹区已保存的不一致，请查看告警 center_forked。",
	},
	ErrLate: {
		"The new center accepts a late day only when one of its regions has sent the earlier settlements. Try again in " +
			"ten minutes.",
		"新的清算中心须先从任一方取得此前的结算明细，才能接收迟到的业务日，请十分钟后重试。",
	},
	ErrNotDisputed: {
		"Specify a settlement that gateway clearing show lists under \"disputes\".",
		"请指定 gateway clearing show 中“争议”所列的结算单。",
	},
	ErrNotFinal: {
		"No majority has stored this settlement, so it cannot be accepted. Ask the federation authority to examine the " +
			"center.",
		"该结算单尚未获得过半数成员确认，不能接受。请联盟办公室核查清算中心。",
	},
	ErrCorrection: {
		"Specify the peer and day of an alarm day_differs, as in 310000/2026-11-30. A day is corrected only once, and " +
			"only if its amounts differ.",
		"请按告警 day_differs 填写对端和业务日（如 310000/2026-11-30）。每个业务日只能更正一次，且仅限金额不同的情形。",
	},
	ErrApprover: {
		"The other region would owe the difference, so its operators must approve this correction.",
		"差额应由对方支付，须由对方的操作员批准该更正。",
	},
}

// Error is the cause and the fix in English.
func (e Error) Error() string { return "center: " + errorWords[e][0] }

// Words are the cause and the fix in English and Chinese.
func (e Error) Words() (string, string) { return errorWords[e][0], errorWords[e][1] }

func readRefusal(word string) error {
	if _, known := errorWords[Error(word)]; !known {
		return ErrForm
	}
	return Error(word)
}

package reconcile

// Error says why a day cannot be compared or closed. The values travel between regions.
type Error string

// The errors; Words explains each.
const (
	ErrUpgrading Error = "upgrading"
	ErrOldPeer   Error = "old_peer"
	ErrSilent    Error = "silent"
	ErrForm      Error = "form"
	ErrNotOver   Error = "not_over"
	ErrChanged   Error = "changed"
	ErrSignature Error = "signature"
	ErrIDs       Error = "ids"
	ErrNoCore    Error = "no_core"
	ErrCore      Error = "core"
	ErrHashing   Error = "hashing"
	ErrDigest    Error = "digest"
	ErrDowngrade Error = "downgrade"
	ErrRemoved   Error = "removed"
)

var errorWords = map[Error][2]string{
	ErrUpgrading: {"This region is still converting its stored data. Try again later.", "本统筹区仍在转换存量数据，请稍后重试。"},
	ErrOldPeer: {
		"The peer is still converting its stored data. The day stays open until it has finished.",
		"对方仍在转换存量数据，待其完成后方可关账。",
	},
	ErrSilent: {
		"The peer does not respond. Check the link with gateway links list.",
		"对方未应答，请用 gateway links list 检查链路。",
	},
	ErrForm: {
		"A reconciliation message between the regions is invalid. Compare their versions.",
		"对账报文无法识别，请核对双方版本。",
	},
	ErrNotOver:   {"The business day has not yet ended in both regions. Close it after midnight.", "该业务日尚未结束，请于次日关账。"},
	ErrChanged:   {"The business day has changed in the meantime. Try again.", "该业务日刚有变动，请重试。"},
	ErrSignature: {"A signature does not verify. Compare both regions' directories.", "签名验证失败，请核对双方的目录。"},
	ErrIDs: {
		"Specify 1 to 128 differing movements, exactly as gateway reconcile show lists them.",
		"请按 gateway reconcile show 所列填写 1 至 128 个差异流水号。",
	},
	ErrHashing: {"The day's digest is still being computed. Try again.", "该业务日的摘要仍在计算，请重试。"},
	ErrDigest: {
		"The regions have different digests of the day. Try again, then compare both regions' movements.",
		"双方的业务日摘要不一致，请重试，仍不一致则核对双方流水。",
	},
	ErrDowngrade: {
		"The peer signs days without their digest. It must finish its upgrade.",
		"对方签署业务日时未附摘要，须先完成升级。",
	},
	ErrRemoved: {
		"The directory no longer lists this pair. Ask the federation authority to list it again as a closed pair.",
		"目录中已无此统筹区对，请联盟办公室将其作为已关闭的统筹区对重新列入。",
	},
	ErrNoCore: {"This region has no external core system. Specify a peer region.", "本统筹区未接外部核心系统，请指定对方统筹区。"},
	ErrCore: {
		"The core system did not return the day's entries. Check the core system, or use --file.",
		"核心系统未能提供当日流水，请检查核心系统或使用 --file。",
	},
}

// Error is cause and cure in English.
func (e Error) Error() string { return "reconcile: " + errorWords[e][0] }

// Words are cause and cure in English and Chinese.
func (e Error) Words() (string, string) { return errorWords[e][0], errorWords[e][1] }

func readRefusal(word string) error {
	if Error(word) == ErrUpgrading {
		return ErrOldPeer
	}
	if _, known := errorWords[Error(word)]; !known {
		return ErrForm
	}
	return Error(word)
}

// Advise says in English and Chinese what is to be done about a kind of difference.
func Advise(kind string) (string, string) {
	switch kind {
	case "":
		return "The records of both regions agree.", "双方记录一致。"
	case Timing:
		return "The regions recorded the movement on different days. gateway reconcile run automatically corrects a " +
				"difference of one day around midnight. Otherwise, check the times in the evidence. The region whose record " +
				"is wrong then runs gateway reconcile accept.",
			"双方记入的业务日不同。gateway reconcile run 只自动调整日切前后一天的差异，其余情况请核对证据中的时间，" +
				"由有误一方执行 gateway reconcile accept。"
	}
	return "If gateway reconcile run does not resolve the difference, compare both regions' evidence of the payment. " +
			"The region whose record is wrong corrects its accounts and runs gateway reconcile accept.",
		"若 gateway reconcile run 未能消除差异，请核对双方的支付证据，由有误一方更正账户后执行 gateway reconcile accept。"
}

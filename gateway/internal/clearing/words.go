package clearing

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
)

var errorWords = map[Error][2]string{
	ErrVersion: {"The region's version does not clear. Upgrade all its nodes.", "该统筹区版本尚不支持清算，请升级其全部节点。"},
	ErrSilent:  {"The region does not answer. See gateway links list.", "该统筹区未应答，请用 gateway links list 检查链路。"},
	ErrForm:    {"The regions do not understand each other. Compare versions and clocks.", "清算报文无效，请核对双方版本和时钟。"},
	ErrBusy: {
		"Another round is being signed, or days have closed meanwhile. See gateway clearing show, and try again.",
		"另一批次正在签署或刚有业务日关账，请查看 gateway clearing show 后重试。",
	},
	ErrDiffers: {
		"The two regions have not closed the same days. See gateway reconcile show in both.",
		"双方已关账的业务日不一致，请双方查看 gateway reconcile show。",
	},
	ErrSignature: {"A signature does not verify. Compare the regions' directories.", "签名验证失败，请核对各方的目录。"},
	ErrTransfer: {
		"This region has no such transfer. Give round, peer and amount as gateway clearing show lists them.",
		"本统筹区没有这笔划款，请按 gateway clearing show 所列填写批次、对方和金额。",
	},
	ErrReference: {"Give the bank's reference: 1 to 64 bytes, printable.", "请填写银行流水号：1 至 64 字节的可见字符。"},
	ErrMarked:    {"That is confirmed already. See gateway clearing show.", "本统筹区已确认过，请查看 gateway clearing show。"},
}

// Error is cause and cure in English.
func (e Error) Error() string { return "clearing: " + errorWords[e][0] }

// Words are cause and cure in English and Chinese.
func (e Error) Words() (string, string) { return errorWords[e][0], errorWords[e][1] }

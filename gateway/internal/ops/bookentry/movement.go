package bookentry

import "gongji/adapters"

// MovementWords say what a movement was.
func MovementWords(k adapters.Kind, ref string) string {
	if ref == adapters.RefOpening {
		return "期初余额"
	}
	return map[adapters.Kind]string{
		adapters.KindHold: "共济支付预扣", adapters.KindCapture: "共济支付扣款", adapters.KindRelease: "预扣释放",
		adapters.KindRefund: "退款退回", adapters.KindCredit: "划入", adapters.KindSpend: "本人支出",
		adapters.KindCorrectUp: "更正增加", adapters.KindCorrectDown: "更正减少", adapters.KindPayout: "销户清退",
	}[k]
}

package adaptertest

// This file has the texts of a conformance report in English and Chinese, since the staff of a core
// system read it too.

import (
	"errors"
	"fmt"
	"strings"

	"gongji/adapters"
)

// phrase is one text in both languages of a report.
type phrase struct{ en, zh string }

// newPhrase puts the same arguments into both texts; a text that needs another order numbers them.
func newPhrase(en, zh string, args ...any) phrase {
	return phrase{en: fmt.Sprintf(en, args...), zh: fmt.Sprintf(zh, args...)}
}

// Error is the English text, so that what a check found travels as an error.
func (p phrase) Error() string { return p.en }

// chineseText is what a check found, in Chinese, as far as the run itself says it.
func chineseText(err error) string {
	if found, ok := errors.AsType[phrase](err); ok {
		return found.zh
	}
	if refused, ok := errors.AsType[*adapters.RefusedError](err); ok {
		return "被拒绝：" + string(refused.Reason)
	}
	return err.Error()
}

// chineseText is the answer in Chinese.
func (a answer) chineseText() string {
	switch {
	case a.reason == anyReason:
		return "任一拒绝"
	case a.reason == adapters.ReasonCaptured:
		return fmt.Sprintf("以已扣款为由拒绝，已扣 %d 分", a.captured)
	case a.reason != "":
		return fmt.Sprintf("拒绝：%s", a.reason)
	}
	return fmt.Sprintf("已办理（冻结 %d 分）", a.held)
}

// answerMismatch says what was answered and which answers were right.
func answerMismatch(what phrase, got answer, wants []answer) phrase {
	en, zh := make([]string, len(wants)), make([]string, len(wants))
	for i, want := range wants {
		en[i], zh[i] = want.String(), want.chineseText()
	}
	return phrase{
		en: fmt.Sprintf("%s: %s, expected %s", what.en, got, strings.Join(en, ", or ")),
		zh: fmt.Sprintf("%s：%s；应为%s", what.zh, got.chineseText(), strings.Join(zh, "，或")),
	}
}

package person_test

import (
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"gongji/gateway/internal/domain/person"
)

// a name is the same name however its separator and its blanks were typed.
func TestFoldName(t *testing.T) {
	t.Parallel()
	for _, s := range []string{
		"买买提·吐尔逊", "买买提•吐尔逊", "买买提・吐尔逊", "买买提．吐尔逊", "买买提‧吐尔逊", "买买提･吐尔逊", "买买提∙吐尔逊",
		"买买提⋅吐尔逊", "买买提.吐尔逊", "买买提。吐尔逊", "买买提﹒吐尔逊", "买买提\u0387吐尔逊", "买买提●吐尔逊", "买买提··吐尔逊",
		" 买买提 · 吐尔逊 ", "　买买提·吐尔逊　", "\ue5e5买买提·吐尔逊", "买买提 . 吐尔逊", "买买 提·吐尔逊", "\u00a0买买提·吐尔逊",
	} {
		if got := person.FoldName(s); got != "买买提·吐尔逊" {
			t.Errorf("%+q became %+q", s, got)
		}
	}
	for s, want := range map[string]string{
		"张　三": "张三", "张三 ": "张三", "李\ue863": "李䶮", "ZHANG  SAN": "ZHANG SAN", "J. Smith": "J. Smith", "J.R. 王": "J.R. 王",
		"José·Li": "José·Li", "": "", "·": "·", "张.": "张.", "王 Anna": "王 Anna",
	} {
		if got := person.FoldName(s); got != want {
			t.Errorf("%q became %q, not %q", s, got, want)
		}
	}
}

// The private characters stand in the order of their bytes in GBK, FE50 to FEA0 without 7F.
func TestPrivateCharacters(t *testing.T) {
	t.Parallel()
	for i := range 80 {
		low := byte(0x50 + i)
		if low >= 0x7f {
			low++
		}
		want, err := simplifiedchinese.GB18030.NewDecoder().String(string([]byte{0xfe, low}))
		if got := person.FoldName(string(rune(0xe815 + i))); err != nil || want != "\ufffd" && got != want {
			t.Errorf("FE%X: %s, not %s, %v", low, got, want, err)
		}
	}
}

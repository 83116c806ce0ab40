package textfile_test

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/transform"

	"gongji/gateway/internal/support/textfile"
)

// TestUserDefinedCharacters: a rare character in a name is the same in GBK as in UTF-8.
func TestUserDefinedCharacters(t *testing.T) {
	t.Parallel()
	for data, want := range map[string]string{
		"\xaa\xa1\xaa\xfe\xaf\xfe": "\ue000\ue05d\ue233", "\xf8\xa1\xfe\xfe": "\ue234\ue4c5",
		"\xa1\x40\xa1\x80\xa7\xa0": "\ue4c6\ue505\ue765", "\xd7\xfa\xfe\x51\xfe\xa0": "\ue810\ue816\ue864",
		"\xc1\xaa\xaa\xa1,\x95\x34\xb2\x35\xfe\x9f\xaa": "联\ue000,𠮷䶮\ufffd",
	} {
		got, err := io.ReadAll(transform.NewReader(iotest.OneByteReader(strings.NewReader(data)), textfile.GB18030.Decoder()))
		if err != nil || string(got) != want {
			t.Errorf("%x: %+q, %v", data, got, err)
		}
	}
}

// FuzzGBK checks that only characters that the standard decoder loses are decoded differently.
func FuzzGBK(f *testing.F) {
	f.Add("\xc1\xaa\xaa\xa1,\x95\x34\xb2\x35\xfe\x9f\xaa")
	f.Fuzz(func(t *testing.T, data string) {
		got, _, err := transform.String(textfile.GB18030.Decoder(), data)
		standard, _ := simplifiedchinese.GB18030.NewDecoder().String(data)
		if err != nil || !strings.Contains(standard, "\ufffd") && got != standard {
			t.Errorf("%+q, want %+q: %v", got, standard, err)
		}
	})
}

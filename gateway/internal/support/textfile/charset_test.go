package textfile_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"gongji/gateway/internal/support/textfile"
)

func encodeText(t *testing.T, e encoding.Encoding, s string) string {
	t.Helper()
	out, err := e.NewEncoder().String(s)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestEncodings(t *testing.T) {
	t.Parallel()
	const text = "姓名,身份证号\r\n买买提·吐尔逊,110101199003070011\r\n"
	const english = "name,id_number\r\n联通,110101199003070011\r\n"
	little, big := unicode.LittleEndian, unicode.BigEndian
	for name, c := range map[string]struct {
		data string
		want textfile.Charset
		text string
	}{
		"utf-8":                {text, textfile.Unicode, text},
		"utf-8 with a mark":    {"\ufeff" + text, textfile.Unicode, text},
		"ascii":                {"a: 1\n", textfile.Unicode, "a: 1\n"},
		"empty":                {"", textfile.Unicode, ""},
		"one sign of Latin-1":  {"name\nJosé·Li\n", textfile.Unicode, "name\nJosé·Li\n"},
		"gbk":                  {encodeText(t, simplifiedchinese.GBK, text), textfile.GB18030, text},
		"gb18030, four bytes":  {encodeText(t, simplifiedchinese.GB18030, text+"𠮷"), textfile.GB18030, text + "𠮷"},
		"gbk, two characters":  {encodeText(t, simplifiedchinese.GBK, english), textfile.GB18030, english},
		"utf-16le with a mark": {encodeText(t, unicode.UTF16(little, unicode.UseBOM), text), textfile.Unicode, text},
		"utf-16be with a mark": {encodeText(t, unicode.UTF16(big, unicode.UseBOM), text), textfile.Unicode, text},
	} {
		got, err := textfile.Detect(iotest.OneByteReader(strings.NewReader(c.data)))
		if err != nil || got != c.want {
			t.Errorf("%s: %v, %v", name, got, err)
		}
		out, err := io.ReadAll(transform.NewReader(strings.NewReader(c.data), got.Decoder()))
		if err != nil || string(out) != c.text {
			t.Errorf("%s: read as %q, %v", name, out, err)
		}
		whole, err := textfile.DecodeText([]byte(c.data))
		if err != nil || string(whole) != c.text {
			t.Errorf("%s: Text gives %q, %v", name, whole, err)
		}
	}
}

// TestDoubtfulTextsAreRejected: what the decoder would misread gets an error that names the cause.
func TestDoubtfulTextsAreRejected(t *testing.T) {
	t.Parallel()
	for data, want := range map[string]error{
		"\xff\xff\xff": textfile.ErrText,
		strings.Repeat("买买提·吐尔逊\n", 100) + "张\xff三\n": textfile.ErrText,
		"\ufeff张\xff三": textfile.ErrText,
		encodeText(t, simplifiedchinese.GBK, "name\n卢梅\n"):                                     textfile.ErrAmbiguous,
		encodeText(t, simplifiedchinese.GBK, "name\n摹模\n"):                                     textfile.ErrAmbiguous,
		encodeText(t, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), "姓名\n张三,110101"): textfile.ErrUnmarked,
		encodeText(t, unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), "region: 110000"):   textfile.ErrUnmarked,
	} {
		if got, err := textfile.DecodeText([]byte(data)); !errors.Is(err, want) {
			t.Errorf("%.30q is read as %.30q, %v", data, got, err)
		}
	}
}

func TestDetectTellsErrors(t *testing.T) {
	t.Parallel()
	broken := errors.New("the disk is away")
	for _, before := range []string{"", strings.Repeat("a", 10_000)} {
		r := io.MultiReader(strings.NewReader(before), iotest.ErrReader(broken))
		if _, err := textfile.Detect(r); !errors.Is(err, broken) {
			t.Errorf("after %d bytes: %v", len(before), err)
		}
	}
}

package tags_test

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"gongji/gateway/internal/formats/spreadsheet/tags"
)

// describe returns the text, and the tags with their attribute a.
func describe(text string, isXML bool) (string, error) {
	var out strings.Builder
	s := tags.NewScanner(strings.NewReader(text), isXML)
	for s.Scan() {
		switch s.Kind {
		case tags.Text:
			out.Write(s.Text())
		case tags.Start, tags.SelfClosing:
			out.WriteString("{" + string(s.Name) + " " + string(s.Value("a")) + "}")
		case tags.End:
			out.WriteString("{/" + string(s.Name) + "}")
		}
	}
	return out.String(), s.Err()
}

func describeWithLibrary(text string) string {
	var out strings.Builder
	for z := html.NewTokenizer(strings.NewReader(text)); z.Next() != html.ErrorToken; {
		switch token := z.Token(); token.Type {
		case html.TextToken:
			out.WriteString(token.Data)
		case html.StartTagToken, html.SelfClosingTagToken:
			value := ""
			for _, a := range token.Attr {
				if a.Key == "a" {
					value = a.Val
				}
			}
			out.WriteString("{" + token.Data + " " + value + "}")
		case html.EndTagToken:
			out.WriteString("{/" + token.Data + "}")
		}
	}
	return out.String()
}

// differences matches what is read differently on purpose: control characters, prefixes, unusual character references,
// obsolete syntax, and scripts or styles that close themselves or have comments.
var differences = regexp.MustCompile(`(?is)[\r\x00]|:a|&|--!>|<plaintext|<script.*<!--|` +
	`<(script|style|title|textarea|xmp|iframe|no).*/>`)

// FuzzScanner compares the tokens with those of a library.
func FuzzScanner(f *testing.F) {
	for _, seed := range []string{
		`<!DOCTYPE html><?x?><TD b A = 'x>y' a=2>1 < 2<br/><td a=b/ c="d"e>3</td ><!-- <p> --><![if x]></>`,
		`<style>a<b>{}</styles></STYLE><script>"<td>"</script><title><b></title>4`,
		strings.Repeat(`<td a="1">text</td>`, 1000),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = describe(text, true)
		got, err := describe(text, false)
		if want := describeWithLibrary(text); err == nil && got != want && !differences.MatchString(text) {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	})
}

func TestReferencesAndErrors(t *testing.T) {
	t.Parallel()
	got, err := describe(`<Style x:a="&quot;">&#x5F20;&own;<![CDATA[<&lt;]]><b/>`, true)
	if err != nil || got != `{style "}张&own;<&lt;{b }` {
		t.Error(got, err)
	}
	for text, want := range map[string]error{
		"<a": tags.ErrCutOff, `<a b=">`: tags.ErrCutOff, "<!-- >": tags.ErrCutOff, "<![CDATA[>": tags.ErrCutOff,
		strings.Repeat("a", tags.TokenMax+1): tags.ErrTooLong,
	} {
		if _, err = describe(text, true); !errors.Is(err, want) {
			t.Errorf("%.20s: %v", text, err)
		}
	}
}

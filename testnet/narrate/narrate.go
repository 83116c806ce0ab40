// Package narrate attaches the user's language to an output stream. Code that prints to the stream can then translate
// its messages without another parameter. The translations are in testnet/command/zh.txt.
package narrate

import (
	"fmt"
	"io"
	"slices"

	"gongji/gateway/usage"
)

type stream struct {
	io.Writer

	translator usage.Translator
}

// Attach returns a writer for which Of returns t. It returns w itself if no language is selected.
func Attach(w io.Writer, t usage.Translator) io.Writer {
	if t.Language == "" {
		return w
	}
	return &stream{w, t}
}

// Of returns the translator of a stream. The translator of any other writer changes nothing.
func Of(w io.Writer) usage.Translator {
	if s, ok := w.(*stream); ok {
		return s.translator
	}
	return usage.Translator{}
}

// Line prints one line in the language of w. It also translates each argument that the catalog lists, such as a status
// or a region, so no argument may be a user's text.
func Line(w io.Writer, format string, args ...any) error {
	t := Of(w)
	words := slices.Clone(args)
	for i, arg := range words {
		if text, ok := arg.(string); ok {
			words[i] = t.Choose(t.Catalog[text].EN, t.Catalog[text].ZH, text)
		}
	}
	_, err := fmt.Fprintln(w, t.Sprintf(format, words...))
	return err
}

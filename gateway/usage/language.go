package usage

// This file selects the language of a program's output.

import (
	"io"
	"os"
	"slices"
	"strings"
)

// Language is the language of help and messages. The zero value means that none is selected. Every text is then
// printed as the source has it, in English or in both languages.
type Language string

// The languages that a user can select.
const (
	Chinese Language = "zh"
	English Language = "en"
)

const (
	langFlag = "--lang"
	// langBoth is the value of --lang that selects no language, whatever the locale is.
	langBoth = "both"
)

// Choose returns the text in the selected language, or both if none is selected or that text is empty.
func (l Language) Choose(en, zh, both string) string {
	switch {
	case l == Chinese && zh != "":
		return zh
	case l == English && en != "":
		return en
	}
	return both
}

// NewTranslator returns the translator for one output stream of a run with the command line args. --lang selects its
// language. Without that flag, the locale does so if the stream is a terminal.
func (p Program) NewTranslator(args []string, stream io.Writer) Translator {
	var t Translator
	switch value, _, given := cutLanguage(args); {
	case value == string(Chinese), value == string(English):
		t.Language = Language(value)
	case !given && IsTerminal(stream):
		t.Language = p.readLocale()
	}
	if t.Language != "" {
		t.Catalog = ParseCatalog(ownTranslations + p.Translations)
	}
	return t
}

// cutLanguage returns the value of the last --lang, the other arguments, and whether the flag was given.
func cutLanguage(args []string) (string, []string, bool) {
	var value string
	var rest []string
	for i := 0; i < len(args); i++ {
		switch name, attached, hasValue := strings.Cut(args[i], "="); {
		case args[i] == "--":
			return value, append(rest, args[i:]...), len(rest) < i
		case name != langFlag:
			rest = append(rest, args[i])
		case hasValue || i+1 == len(args):
			value = attached
		default:
			i++
			value = args[i]
		}
	}
	return value, rest, len(rest) < len(args)
}

func checkLanguage(value string) error {
	if slices.Contains([]string{string(Chinese), string(English), langBoth}, value) {
		return nil
	}
	return Errorf("unknown language %q: use --lang zh, --lang en or --lang both / "+
		"未知语言 %[1]q：请使用 --lang zh、--lang en 或 --lang both", value)
}

// readLocale returns the language of the first locale variable that is not empty, in the order of POSIX.
func (p Program) readLocale() Language {
	if p.LookupEnv == nil {
		return ""
	}
	for _, name := range []string{"LC_ALL", "LC_MESSAGES", "LANG"} {
		locale, _ := p.LookupEnv(name)
		if locale == "" {
			continue
		}
		if end := strings.IndexAny(locale, "_-.@"); end >= 0 {
			locale = locale[:end]
		}
		if l := Language(locale); l == Chinese || l == English {
			return l
		}
		break
	}
	return ""
}

// IsTerminal reports whether w is a character device, and not a pipe, a file or a buffer.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// CountColumns returns how wide a text is in a terminal, where Chinese characters and their punctuation take two
// columns.
func CountColumns(text string) int {
	n := 0
	for _, r := range text {
		if n++; r >= firstWide {
			n++
		}
	}
	return n
}

const firstWide = '\u2e80'

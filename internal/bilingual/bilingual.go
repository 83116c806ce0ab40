// Package bilingual provides texts and errors that users read in English and in Chinese.
package bilingual

import "fmt"

// Text is the same text in both languages.
type Text struct {
	ZH string `json:"zh"` // The order is that of admin.Words, so that each converts to the other.
	EN string `json:"en"`
}

// Format fills in an English and a Chinese format, as fmt.Sprintf does. An argument of the type Text is inserted in the
// language of the format. A format can use %[2]s to take the arguments in another order.
func Format(en, zh string, args ...any) Text {
	english, chinese := splitArguments(args)
	return Text{EN: fmt.Sprintf(en, english...), ZH: fmt.Sprintf(zh, chinese...)}
}

// splitArguments returns the arguments for the English and for the Chinese format.
func splitArguments(args []any) ([]any, []any) {
	english, chinese := make([]any, len(args)), make([]any, len(args))
	for i, arg := range args {
		english[i], chinese[i] = arg, arg
		if t, ok := arg.(Text); ok {
			english[i], chinese[i] = t.EN, t.ZH
		}
	}
	return english, chinese
}

// Join returns "English / Chinese", for a place that has room for only one string, such as a log line. Keep the Text
// for readers that need one language, because a joined string cannot be split reliably.
func (t Text) Join() string {
	if t.ZH == "" {
		return t.EN
	}
	return t.EN + " / " + t.ZH
}

// Concat returns the texts one after another, with nothing between them.
func Concat(texts ...Text) Text {
	var all Text
	for _, t := range texts {
		all.EN, all.ZH = all.EN+t.EN, all.ZH+t.ZH
	}
	return all
}

// Package bilingual provides the type for a text that users read in English and in Chinese.
package bilingual

// Text is the same text in both languages.
type Text struct {
	EN string `json:"en"`
	ZH string `json:"zh"`
}

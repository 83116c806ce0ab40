//go:build integration && unix

package main_test

import "testing"

// TestConsoleLanguageInBrowser: at first use, the console has the browser's language. A saved choice wins.
func TestConsoleLanguageInBrowser(t *testing.T) {
	t.Parallel()
	address := serveLargeConsole(t)
	names := map[string]string{"zh-CN": "了结结果不一致", "en": "settlement differs"}
	for preferred, c := range map[string]struct{ first, chosen string }{
		"zh-TW": {"zh-CN", "en"}, "en-US": {"en", "zh-CN"}, "de": {"en", "zh-CN"},
	} {
		b := startBrowserIn(t, preferred)
		expect := func(language string) {
			t.Helper()
			b.await(`$(".tiles") && document.documentElement.lang == %q`, language)
			b.await(`(await import("./words.js")).nameTerm("settlement_differs") == %q`, names[language])
		}
		b.open(address)
		expect(c.first)
		b.click("#theme") // Another choice neither changes the language nor saves it.
		expect(c.first)
		b.await(`localStorage.getItem("language") == null`)
		b.click("#language")
		b.open(address)
		expect(c.chosen)
	}
}

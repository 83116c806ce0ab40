package spreadsheet_test

import (
	"strings"
	"testing"
)

const (
	archiveHead = "MIME-Version: 1.0\r\nContent-Type: multipart/related; boundary=\"B\"\r\n\r\n"
	firstPage   = "Content-Location: 1.htm\r\nContent-Type: text/html\r\n\r\n<table><td class=x>a</table>"
	secondPage  = "Content-Location: 2.htm\r\nContent-Type: text/html\r\n\r\n<table><td>b</table>"
	strikeStyle = "Content-Location: s.css\r\nContent-Type: text/css\r\n\r\n.x{text-line-through:single}"
)

// TestUntidyArchiveLosesNoPart: no sheet and no style is dropped silently.
func TestUntidyArchiveLosesNoPart(t *testing.T) {
	t.Parallel()
	const end = "\r\n--B--\r\n"
	for second, want := range map[string]string{
		secondPage: "[Sheet1]\n1 a\n[Sheet2]\n1 b", strikeStyle: "[Sheet1]\n1 a~s",
	} {
		indented := strings.Replace(second, "\nContent-Type", "\n Content-Type", 1)
		expectBook(t, archiveHead+"--B\r\n"+firstPage+"\n--B\r\n"+second+end, want)
		expectBook(t, archiveHead+"--B\r\n"+firstPage+"\r\n  --B\r\n"+second+end, want)
		expectBook(t, archiveHead+"  --B\r\n"+firstPage+"\r\n--B\r\n"+second+end, want)
		expectBook(t, archiveHead+"--B\r\n"+firstPage+"\r\n--B\r\n"+indented+end, want)
	}
}

// TestUntidyArchiveIsRead: line ends and white space do not make a complete archive unreadable.
func TestUntidyArchiveIsRead(t *testing.T) {
	t.Parallel()
	const whole, single = archiveHead + "--B\r\n" + firstPage + "\r\n--B--\r\n", "MIME-Version: 1.0\r\n" + firstPage
	for name, text := range map[string]string{
		"LF before the end":      strings.Replace(whole, "\r\n--B--", "\n--B--", 1),
		"LF after a boundary":    strings.Replace(whole, "--B\r\n", "--B\n", 1),
		"LF at the end":          strings.TrimSuffix(whole, "\r\n") + "\n",
		"indented boundaries":    strings.ReplaceAll(whole, "\n--B", "\n  --B"),
		"indented headers":       strings.ReplaceAll(whole, "\nContent-", "\n\tContent-"),
		"space in a blank line":  strings.Replace(whole, "html\r\n\r\n", "html\r\n \r\n", 1),
		"stray line in a header": strings.Replace(whole, "1.htm\r\n", "1.htm\r\nstray line\r\n", 1),
		"long padding":           whole + strings.Repeat("\r\n", 40_000),
		"leading blank line":     "\n" + single,
		"leading spaces":         "  " + single,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expectBook(t, text, "[Sheet1]\n1 a")
		})
	}
}

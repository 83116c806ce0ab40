//go:build integration

package clearing_test

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/settlement/clearing"
)

// TestLibreOffice: totals open as numbers, to the fen, and what looks like a formula or a number stays text.
func TestLibreOffice(t *testing.T) {
	t.Parallel()
	const much = "999999999999.99"
	s := &admin.Clearing{Rounds: []admin.ClearingRound{{
		ID: "r", Total: admin.ClearingSums{Payable: much, Receivable: much, Net: "0.00"},
		Positions: []admin.ClearingPosition{
			{Region: "110000", Sums: admin.ClearingSums{Payable: much, Receivable: "0.00", Net: "-" + much}},
		},
		Transfers: []admin.ClearingTransfer{{
			Amount: "0.01", Paid: admin.ClearingMark{Reference: "=1+1"},
			Received: admin.ClearingMark{Reference: "00123456789012345678"},
		}},
	}}}
	dir := t.TempDir()
	var book bytes.Buffer
	err := spreadsheet.WriteWorkbook(&book, clearing.MakeTables(s))
	if err = errors.Join(err, os.WriteFile(filepath.Join(dir, "s.xlsx"), book.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	said, err := exec.CommandContext(t.Context(), "soffice", "-env:UserInstallation=file://"+dir, "--headless",
		"--convert-to", "fods", "--outdir", dir, filepath.Join(dir, "s.xlsx")).CombinedOutput()
	data, unread := os.ReadFile(filepath.Join(dir, "s.fods"))
	if err = errors.Join(err, unread); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	_, total, _ := strings.Cut(string(data), ">合计 total<")
	if !strings.Contains(string(data), `office:value="-`+much+`"`) || strings.Contains(string(data), "table:formula") {
		t.Error("a position is no number, or a text is a formula")
	}
	for _, want := range []string{
		`office:value="` + much + `"`, `office:value="0"`, `office:value="0.01"`, ">=1+1<", ">00123456789012345678<",
	} {
		if !strings.Contains(total, want) {
			t.Errorf("LibreOffice does not show %s", want)
		}
	}
}

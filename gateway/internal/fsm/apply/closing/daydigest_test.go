package closing_test

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/record"
)

func numberedCapture(i int32) ledger.PairMovement {
	return ledger.PairMovement{ID: "h-310000-" + strconv.Itoa(int(i)) + "-1", Day: 20800, Of: 20800, Amount: 10_00}
}

// TestDayOfEarlierReleaseKeepsItsText: a day that release 0.2.0 stored has the bytes and the text that it
// signed.
func TestDayOfEarlierReleaseKeepsItsText(t *testing.T) {
	t.Parallel()
	stored, err := hex.DecodeString(
		"06333130303030040182809296a896a206060100005e06313130303030063331303030300400002e0100000000" +
			"000000000000000000000000000000000000000000000000000000000004020406070000040a0c0e1000000c01" +
			"6182809296a896a206014100000c016284809296a896a2060142")
	var d ledger.PairDay
	if err != nil || record.Decode(stored, &d) != nil || !slices.Equal(record.Encode(&d), stored) {
		t.Fatalf("%+v, %v", d, err)
	}
	if text := d.Closed.Text(); !strings.HasPrefix(text, "gongji closed day 1\n") ||
		!strings.HasSuffix(text, "digest 01"+strings.Repeat("0", 62)+"\n") {
		t.Error(text)
	}
}

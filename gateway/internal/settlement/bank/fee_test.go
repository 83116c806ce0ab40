package bank_test

// This file tests returns of which the bank has kept a fee, and returns of transfers that were paid in parts.

import (
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestConfirmedPartNeverBecomesNew: the office has paid in three parts without a list, and one of 100.00 has come back.
func TestConfirmedPartNeverBecomesNew(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ second, back money.Amount }{{100_00, 100_00}, {200_00, 95_00}} {
		countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
			w.Confirm(string(fuzhou), string(beijing), w.FindTransfer(fuzhou, beijing))
			w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -100_00, reference), entry("2", beijing, -c.second, reference),
				entry("3", "999999", c.back, "退汇"+reference)))
			w.Reverse(fuzhou, reference)
			list, _, err := w.Regions[fuzhou].Bank().PlanList(w.T.Context())
			if w.Must(err); !list.Copy && w.ParseAmount(list.Total) > 100_00 {
				w.T.Errorf("%s is new, but the payee lacks only 100.00", list.Total)
			}
		})
	}
}

func findEntry(w *countrytest.Country, x admin.ClearingTransfer, serial string) admin.BankEntry {
	w.T.Helper()
	for _, e := range x.Entries {
		if e.Serial == serial {
			return e
		}
	}
	w.T.Fatalf("the transfer has no entry %s", serial)
	return admin.BankEntry{}
}

// TestOperatorsNameTheReturnedPart: 185.00 can be either part less a fee, so only the bank knows what the payee lacks.
func TestOperatorsNameTheReturnedPart(t *testing.T) {
	t.Parallel()
	for serial, want := range map[string]string{"1": "200.00 copy", "2": "190.00 copy"} {
		for _, withReference := range []bool{true, false} {
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				reference := listTwoParts(w, 0)
				remark := map[bool]string{true: reference}[withReference]
				w.Must(w.Match(beijing, beijing, entry("2", chengdu, -190_00, reference),
					entry("3", "999999", 185_00, "退汇"+remark)))
				if !withReference {
					w.Reverse(beijing, reference) // This only assigns the return.
				}
				id := findEntry(w, w.FindTransfer(beijing, chengdu), serial).ID
				_, err := w.Regions[beijing].Bank().PlanReversal(w.T.Context(), reference)
				if err == nil || !strings.Contains(err.Error(), id) {
					w.T.Fatalf("the reversal does not ask about the entry %s: %v", id, err)
				}
				w.WantList(beijing, "")
				w.Reverse(beijing, id)
				w.WantList(beijing, want)
			})
		}
	}
}

func wantNextStep(w *countrytest.Country, want string) {
	w.T.Helper()
	if next := clearing.FindNextStep(w.ReadStatement(fuzhou)); !strings.Contains(next.EN, want) {
		w.T.Errorf("the next step lacks %q: %s", want, next.EN)
	}
}

// TestOfficeIsLedToPayAReturnAgain: after each step, the list or the statement says what is left to do.
func TestOfficeIsLedToPayAReturnAgain(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", "999999", 400_00, reference)))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("3", beijing, -400_00, reference)))
		w.Must(w.Match(fuzhou, fuzhou, entry("4", "999999", 395_00, reference)))
		if why := w.WantList(fuzhou, "").LeftOut; len(why) != 1 || !strings.Contains(why[0].EN, "has returned it") {
			w.T.Errorf("the list does not mention the return: %v", why)
		}
		wantNextStep(w, "gateway clearing reverse with its reference")
		w.Reverse(fuzhou, reference)
		if x := w.FindTransfer(fuzhou, beijing); findEntry(w, x, "1").Void || !findEntry(w, x, "3").Void {
			w.T.Errorf("the reversal has taken out the wrong payment: %+v", x.Entries)
		}
		wantNextStep(w, "pay the copy")
		w.WantList(fuzhou, "400.00 copy")
	})
}

func readCenterStep(w *countrytest.Country) string {
	return clearing.FindNextStep(w.ReadStatement(beijing)).EN
}

// listTwoParts lets the center pay its own debt and 200.00 to Chengdu, and list another 190.00.
func listTwoParts(w *countrytest.Country, own money.Amount) string {
	w.Owe(w.Day, fuzhou, chengdu, 200_00)
	w.Owe(w.Day, xiamen, chengdu, 190_00)
	if own > 0 {
		w.Owe(w.Day, beijing, chengdu, own)
	}
	w.Settle(five...)
	reference := w.FindTransfer(beijing, chengdu).Reference
	if own > 0 {
		w.WantList(beijing, own.String())
		w.Must(w.Match(beijing, beijing, entry("0", chengdu, -own, reference)))
	}
	w.Confirm(string(beijing), string(fuzhou), w.FindTransfer(beijing, fuzhou))
	w.WantList(beijing, "200.00")
	w.Must(w.Match(beijing, beijing, entry("1", chengdu, -200_00, reference)))
	w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
	w.WantList(beijing, "190.00")
	return reference
}

// TestBothReturnedPartsAreNamed: the bank has returned both parts, and operators reverse both IDs.
func TestBothReturnedPartsAreNamed(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"21", "12"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				reference := listTwoParts(w, 500_00)
				w.Must(w.Match(beijing, beijing, entry("2", chengdu, -190_00, reference),
					entry("3", "999999", 195_00, reference), entry("4", "999999", 185_00, reference)))
				for _, serial := range order {
					w.Reverse(beijing, findEntry(w, w.FindTransfer(beijing, chengdu), string(serial)).ID)
				}
				if strings.Contains(readCenterStep(w), "reverse with its reference") {
					w.Reverse(beijing, reference)
				}
				w.WantList(beijing, "390.00 copy")
			})
		})
	}
}

// TestReturnedPartIsUnidentified: the debit of 190.00 lacks its remark, and that part has come back less 5.00.
func TestReturnedPartIsUnidentified(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(w.Match(beijing, beijing, entry("2", chengdu, -190_00, ""), entry("3", "999999", 185_00, reference)))
		if step := readCenterStep(w); !strings.Contains(step, "unidentified") {
			w.T.Errorf("the next step skips the unidentified payment: %s", step)
		}
		if _, err := w.Regions[beijing].Bank().PlanReversal(w.T.Context(), reference); err == nil {
			w.T.Error("the reversal takes out the part that has arrived")
		}
		w.Must(assignSerial(w, beijing, chengdu, "2"))
		w.Reverse(beijing, findEntry(w, w.FindTransfer(beijing, chengdu), "2").ID)
		w.WantList(beijing, "190.00 copy")
	})
}

// TestCopyStepCoversEveryRow: one transfer has come back, and the order for another one is still at the bank.
func TestCopyStepCoversEveryRow(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, chengdu, 200_00)
		w.Owe(w.Day, beijing, xiamen, 200_00)
		w.Settle(five...)
		w.WantList(beijing, "200.00 200.00")
		reference := w.FindTransfer(beijing, chengdu).Reference
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -200_00, reference), entry("2", "999999", 195_00, reference)))
		w.Reverse(beijing, reference)
		step := readCenterStep(w)
		w.WantList(beijing, "200.00 200.00 copy")
		if !strings.Contains(step, "each row") {
			w.T.Errorf("the copy also has Xiamen's pending 200.00: %s", step)
		}
	})
}

// TestCopyStepAsksAboutTheReversedPayment: the payment that operators have taken out has arrived.
func TestCopyStepAsksAboutTheReversedPayment(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.Reverse(fuzhou, reference)
		wantNextStep(w, "arrived")
	})
}

// TestNamedPartLeadsToTheCopy: the bank has answered, so only the copy is left to pay.
func TestNamedPartLeadsToTheCopy(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(w.Match(beijing, beijing, entry("2", chengdu, -190_00, reference), entry("3", "999999", 185_00, reference)))
		w.Reverse(beijing, findEntry(w, w.FindTransfer(beijing, chengdu), "2").ID)
		if step := readCenterStep(w); !strings.Contains(step, "clearing instruct") {
			w.T.Errorf("the next step does not lead to the copy: %s", step)
		}
	})
}

package clearing_test

// This file tests returns of which the bank has kept a fee, and returns of transfers that were paid in parts.

import (
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/settlement/clearing"
)

// TestConfirmedPartNeverBecomesNew: the office has paid in three parts without a list, and one of 100.00 has come back.
func TestConfirmedPartNeverBecomesNew(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ second, back money.Amount }{{100_00, 100_00}, {200_00, 95_00}} {
		withTransfers(t, func(w *country, reference string) {
			w.confirm(string(fuzhou), string(beijing), w.findTransfer(fuzhou, beijing))
			w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -100_00, reference), entry("2", beijing, -c.second, reference),
				entry("3", "999999", c.back, "退汇"+reference)))
			w.reverse(fuzhou, reference)
			list, _, err := w.regions[fuzhou].Bank().PlanList(w.t.Context())
			if w.must(err); !list.Copy && w.parseAmount(list.Total) > 100_00 {
				w.t.Errorf("%s is new, but the payee lacks only 100.00", list.Total)
			}
		})
	}
}

func (w *country) findEntry(x admin.ClearingTransfer, serial string) admin.BankEntry {
	w.t.Helper()
	for _, e := range x.Entries {
		if e.Serial == serial {
			return e
		}
	}
	w.t.Fatalf("the transfer has no entry %s", serial)
	return admin.BankEntry{}
}

// TestOperatorsNameTheReturnedPart: 185.00 can be either part less a fee, so only the bank knows what the payee lacks.
func TestOperatorsNameTheReturnedPart(t *testing.T) {
	t.Parallel()
	for serial, want := range map[string]string{"1": "200.00 copy", "2": "190.00 copy"} {
		for _, withReference := range []bool{true, false} {
			withCenter(t, five, func(w *country) {
				reference := w.listTwoParts(0)
				remark := map[bool]string{true: reference}[withReference]
				w.must(w.match(beijing, beijing, entry("2", chengdu, -190_00, reference),
					entry("3", "999999", 185_00, "退汇"+remark)))
				if !withReference {
					w.reverse(beijing, reference) // This only assigns the return.
				}
				id := w.findEntry(w.findTransfer(beijing, chengdu), serial).ID
				_, err := w.regions[beijing].Bank().PlanReversal(w.t.Context(), reference)
				if err == nil || !strings.Contains(err.Error(), id) {
					w.t.Fatalf("the reversal does not ask about the entry %s: %v", id, err)
				}
				w.wantList(beijing, "")
				w.reverse(beijing, id)
				w.wantList(beijing, want)
			})
		}
	}
}

func (w *country) wantNextStep(want string) {
	w.t.Helper()
	if next := clearing.FindNextStep(w.readStatement(fuzhou)); !strings.Contains(next.EN, want) {
		w.t.Errorf("the next step lacks %q: %s", want, next.EN)
	}
}

// TestOfficeIsLedToPayAReturnAgain: after each step, the list or the statement says what is left to do.
func TestOfficeIsLedToPayAReturnAgain(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", "999999", 400_00, reference)))
		w.reverse(fuzhou, reference)
		w.wantList(fuzhou, "400.00")
		w.must(w.match(fuzhou, fuzhou, entry("3", beijing, -400_00, reference)))
		w.must(w.match(fuzhou, fuzhou, entry("4", "999999", 395_00, reference)))
		if why := w.wantList(fuzhou, "").LeftOut; len(why) != 1 || !strings.Contains(why[0].EN, "has returned it") {
			w.t.Errorf("the list does not mention the return: %v", why)
		}
		w.wantNextStep("gateway clearing reverse with its reference")
		w.reverse(fuzhou, reference)
		if x := w.findTransfer(fuzhou, beijing); w.findEntry(x, "1").Void || !w.findEntry(x, "3").Void {
			w.t.Errorf("the reversal has taken out the wrong payment: %+v", x.Entries)
		}
		w.wantNextStep("pay the copy")
		w.wantList(fuzhou, "400.00 copy")
	})
}

func (w *country) readCenterStep() string { return clearing.FindNextStep(w.readStatement(beijing)).EN }

// listTwoParts lets the center pay its own debt and 200.00 to Chengdu, and list another 190.00.
func (w *country) listTwoParts(own money.Amount) string {
	w.owe(w.day, fuzhou, chengdu, 200_00)
	w.owe(w.day, xiamen, chengdu, 190_00)
	if own > 0 {
		w.owe(w.day, beijing, chengdu, own)
	}
	w.settle(five...)
	reference := w.findTransfer(beijing, chengdu).Reference
	if own > 0 {
		w.wantList(beijing, own.String())
		w.must(w.match(beijing, beijing, entry("0", chengdu, -own, reference)))
	}
	w.confirm(string(beijing), string(fuzhou), w.findTransfer(beijing, fuzhou))
	w.wantList(beijing, "200.00")
	w.must(w.match(beijing, beijing, entry("1", chengdu, -200_00, reference)))
	w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
	w.wantList(beijing, "190.00")
	return reference
}

// TestBothReturnedPartsAreNamed: the bank has returned both parts, and operators reverse both IDs.
func TestBothReturnedPartsAreNamed(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"21", "12"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			withCenter(t, five, func(w *country) {
				reference := w.listTwoParts(500_00)
				w.must(w.match(beijing, beijing, entry("2", chengdu, -190_00, reference),
					entry("3", "999999", 195_00, reference), entry("4", "999999", 185_00, reference)))
				for _, serial := range order {
					w.reverse(beijing, w.findEntry(w.findTransfer(beijing, chengdu), string(serial)).ID)
				}
				if strings.Contains(w.readCenterStep(), "reverse with its reference") {
					w.reverse(beijing, reference)
				}
				w.wantList(beijing, "390.00 copy")
			})
		})
	}
}

// TestReturnedPartIsUnidentified: the debit of 190.00 lacks its remark, and that part has come back less 5.00.
func TestReturnedPartIsUnidentified(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.match(beijing, beijing, entry("2", chengdu, -190_00, ""), entry("3", "999999", 185_00, reference)))
		if step := w.readCenterStep(); !strings.Contains(step, "unidentified") {
			w.t.Errorf("the next step skips the unidentified payment: %s", step)
		}
		if _, err := w.regions[beijing].Bank().PlanReversal(w.t.Context(), reference); err == nil {
			w.t.Error("the reversal takes out the part that has arrived")
		}
		w.must(w.assignSerial(beijing, chengdu, "2"))
		w.reverse(beijing, w.findEntry(w.findTransfer(beijing, chengdu), "2").ID)
		w.wantList(beijing, "190.00 copy")
	})
}

// TestCopyStepCoversEveryRow: one transfer has come back, and the order for another one is still at the bank.
func TestCopyStepCoversEveryRow(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, beijing, chengdu, 200_00)
		w.owe(w.day, beijing, xiamen, 200_00)
		w.settle(five...)
		w.wantList(beijing, "200.00 200.00")
		reference := w.findTransfer(beijing, chengdu).Reference
		w.must(w.match(beijing, beijing, entry("1", chengdu, -200_00, reference), entry("2", "999999", 195_00, reference)))
		w.reverse(beijing, reference)
		step := w.readCenterStep()
		w.wantList(beijing, "200.00 200.00 copy")
		if !strings.Contains(step, "each row") {
			w.t.Errorf("the copy also has Xiamen's pending 200.00: %s", step)
		}
	})
}

// TestCopyStepAsksAboutTheReversedPayment: the payment that operators have taken out has arrived.
func TestCopyStepAsksAboutTheReversedPayment(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.reverse(fuzhou, reference)
		w.wantNextStep("arrived")
	})
}

// TestNamedPartLeadsToTheCopy: the bank has answered, so only the copy is left to pay.
func TestNamedPartLeadsToTheCopy(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.match(beijing, beijing, entry("2", chengdu, -190_00, reference), entry("3", "999999", 185_00, reference)))
		w.reverse(beijing, w.findEntry(w.findTransfer(beijing, chengdu), "2").ID)
		if step := w.readCenterStep(); !strings.Contains(step, "clearing instruct") {
			w.t.Errorf("the next step does not lead to the copy: %s", step)
		}
	})
}

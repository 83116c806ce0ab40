//go:build integration

package service_test

// This file changes the bytes of a bundle one after the other, which is too slow for the race detector.

import (
	"slices"
	"strings"
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestEvidence: the bundle of a payment proves offline who asked whom for what, what was answered, and that what was
// sent was received; no person stands in it; any changed byte is found.
func TestEvidence(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		p, grandson := capturePayment(t, w)
		data := w.evidenceBundle(t, p.PaymentID)
		v := newVerifier(t, w)
		report, err := v.Verify(data)
		if err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		for _, l := range report.Lines {
			text.WriteString(l.EN + "\n" + l.ZH + "\n")
		}
		for _, want := range []string{
			"from 350100 to 310000: the beneficiary's home region has verified", "from 110000 to 310000: holds 120.00",
			"from 350100 to 310000: holds 80.00", "350100 acknowledged the message from 310000: requests a hold",
			"110000 acknowledged the message from 310000: decides to capture 120.00",
			"ended as captured, with 120.00 captured",
			"requests a refund of 10.00", "is done", "确认收到",
			"platform test asked 310000", "to start this payment (POST /v1/payments)", "平台 test 于", "确认扣款",
		} {
			if !strings.Contains(text.String(), want) {
				t.Errorf("the report does not say %q:\n%s", want, text.String())
			}
		}
		if len(report.Doubts) > 0 || report.Receipts == 0 || report.PersonsAll == 0 {
			t.Errorf("%+v", report)
		}
		if strings.Contains(string(data), grandson.IDNumber) || strings.Contains(string(data), grandson.Name) {
			t.Error("a person stands in the bundle")
		}
		v.Person = new(grandson.Identity())
		if report, err = v.Verify(data); err != nil || report.Persons != 0 {
			t.Errorf("a blind bundle opens %d persons, %v", report.Persons, err)
		}
		for i := range data {
			bad := slices.Clone(data)
			bad[i] ^= 1 << (i % 8)
			if _, err := v.Verify(bad); err == nil {
				t.Fatalf("byte %d of %d can be changed: %q", i, len(data), data[max(0, i-20):min(len(data), i+20)])
			}
		}
		_, err = w.bj.Service.Evidence(t.Context(), "test", p.PaymentID)
		wantRefusal(t, err, code.NotFound)
	})
}

//go:build integration

package service_test

// This file lets a whole day pass, which is too slow for the race detector.

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestCompletionTooLate: from the beginning of the day behind the window on, and where the rules have none.
func TestCompletionTooLate(t *testing.T) {
	t.Parallel()
	config := regiontest.Config{Rules: func(r federation.Region, rules *policy.Rules) {
		switch r {
		case shanghai:
			rules.EmergencyDays = 1
		case beijing:
			rules.EmergencyDays = 0
		}
	}}
	runFederation(t, config, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		never := w.makePayment(w.bj, grandson, "10.00", makeEmergency)
		p := w.makePayment(w.sh, grandson, "10.00", makeEmergency, func(f *client.PaymentRequest) {
			f.VisitDate = date.Of(time.Now()).AddDays(-1).String()
		})
		w.makeGrant(payers[2], grandson)
		if never.CompletableUntil != "" {
			t.Errorf("%+v", never)
		}
		_, err := w.completePayment(w.bj, never)
		wantRefusal(t, err, code.WrongState)
		until, err := time.Parse(time.RFC3339, p.CompletableUntil)
		if err != nil {
			t.Fatal(err)
		}
		letPass(time.Until(until) - time.Second)
		held, err := w.completePayment(w.sh, p, func(f *client.Completion) { f.Grants = []string{"g-none"} })
		if err != nil || held.Status != "declined" || !slices.ContainsFunc(held.Declines, func(x client.Decline) bool {
			return x.Code == "not_found"
		}) {
			t.Errorf("a second before: %+v, %v", held, err)
		}
		letPass(time.Until(until))
		_, err = w.completePayment(w.sh, p)
		wantRefusal(t, err, code.Expired)
		if p, err = w.sh.Service.Payment(t.Context(), p.PaymentID); err != nil || p.CompletableUntil != "" {
			t.Errorf("%+v, %v", p, err)
		}
	})
}

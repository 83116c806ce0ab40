package command_test

import (
	"encoding/json"
	"testing"
	"time"
)

// TestInterruptedRereadContestsNoVeto: a run has returned to the start of the inbox, and was interrupted there.
// The next run must also know that the vetoed request was not sent again.
func TestInterruptedRereadContestsNoVeto(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 1)
	m := o.members[0]
	vetoed, _ := o.request(m)
	o.ahead = time.Hour
	o.report(m, nil, vetoed.keys[0].ID)
	o.must(o.renew)
	var store map[string]json.RawMessage
	o.check(json.Unmarshal(o.readFile("office/reports.json"), &store))
	store["offset"] = []byte("0") // as the interrupted run has saved it
	o.writeJSON("office/reports.json", store)
	next, _ := o.request(m)
	o.must(o.renew)
	if o.publish(); o.listed(next).ID == "" {
		t.Error("the member's next request is not listed")
	}
}

// TestPostdatedRequestHidesNoLaterReport: a thief repeats the member's request in the postdated report that
// vetoes it. The member's next report is new, although its time is earlier.
func TestPostdatedRequestHidesNoLaterReport(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 1)
	m := o.members[0]
	own, request := o.request(m)
	o.ahead = 20 * time.Hour
	o.report(m, request, own.keys[0].ID)
	o.ahead = time.Hour
	thief, _ := o.request(m)
	o.report(m, request)
	said, _ := o.want(o.renew)
	if o.publish(); o.listed(thief).ID != "" {
		t.Errorf("the thief's key is listed:\n%s", said)
	}
}

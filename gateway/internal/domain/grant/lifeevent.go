package grant

// This file defines the causes that come from life events, and explains every cause to citizens.

// Event is a life event that ends grants. The words appear in the API and in messages between regions.
type Event string

// The events.
const (
	EventMovedOut Event = "moved_out"
	EventDied     Event = "died"
)

// The causes that name a life event. They appear only in the state. Other regions and platforms get Cause.General and
// Cause.Event, because released programs know only the general causes.
const (
	CausePayerMoved       Cause = "payer_moved_out"
	CausePayerDied        Cause = "payer_died"
	CauseBeneficiaryMoved Cause = "beneficiary_moved_out"
	CauseBeneficiaryDied  Cause = "beneficiary_died"
)

var lifeCauses = map[Cause]struct { //nolint:exhaustive // only these causes name an event
	general Cause
	event   Event
}{
	CausePayerMoved:       {CausePayerInsurance, EventMovedOut},
	CausePayerDied:        {CausePayerInsurance, EventDied},
	CauseBeneficiaryMoved: {CauseBeneficiaryInsurance, EventMovedOut},
	CauseBeneficiaryDied:  {CauseBeneficiaryInsurance, EventDied},
}

// General returns the cause without its life event.
func (c Cause) General() Cause {
	if l, ok := lifeCauses[c]; ok {
		return l.general
	}
	return c
}

// Event returns the life event behind a cause. It is empty if there is none.
func (c Cause) Event() Event { return lifeCauses[c].event }

// WithEvent combines a general cause with a life event. An unknown combination leaves the cause unchanged.
func (c Cause) WithEvent(e Event) Cause {
	for cause, l := range lifeCauses {
		if l.general == c && l.event == e {
			return cause
		}
	}
	return c
}

var causeTexts = map[Cause][2]string{
	CausePayer:       {"The payer ended the sharing.", "共济人已解除共济关系。"},
	CauseBeneficiary: {"The beneficiary ended the sharing.", "使用人已解除共济关系。"},
	CauseValidity:    {"The sharing ended because its validity period is over.", "有效期届满，共济关系已终止。"},
	CausePayerInsurance: {
		"The sharing ended because the payer is no longer insured as an employee in their region.",
		"共济人已不在原参保地参加职工医保，共济关系已终止。",
	},
	CauseBeneficiaryInsurance: {
		"The sharing ended because the beneficiary is no longer insured in their region.",
		"使用人已不在原参保地参保，共济关系已终止。",
	},
	CausePayerMoved: {
		"The sharing ended because the payer's insurance moved to another region. The payer can set it up again there.",
		"共济人的医保关系已转出，共济关系已终止。共济人可在新参保地重新绑定。",
	},
	CauseBeneficiaryMoved: {
		"The sharing ended because the beneficiary's insurance moved to another region. " +
			"The payer can set it up again with the new region.",
		"使用人的医保关系已转出，共济关系已终止。共济人可按新参保地重新绑定。",
	},
	CausePayerDied: {
		"The sharing ended because the payer's death was registered.", "共济人已办理死亡登记，共济关系已终止。",
	},
	CauseBeneficiaryDied: {
		"The sharing ended because the beneficiary's death was registered.", "使用人已办理死亡登记，共济关系已终止。",
	},
}

// Explain returns a sentence for citizens in English and in Chinese. Both are empty for an unknown cause.
func (c Cause) Explain() (string, string) { return causeTexts[c][0], causeTexts[c][1] }

package ledger

// This file checks the form and the size of messages from other regions.

import (
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire/wirepb"
)

// Bounds of messages.
const (
	IDMax   = 64  // bytes of an id that a peer names, as adapters.RefMax
	TextMax = 512 // bytes of any other text of a peer: 128 characters, as the API takes them
)

// ForEvidence is a message as the evidence has it: with the persons sealed, and without tokens.
func (m *InMessage) ForEvidence() InMessage {
	k := *m
	for _, at := range []**Person{&k.Person, &k.FirstPerson} {
		if *at != nil {
			p := (*at).WithoutTokens("")
			*at = &p
		}
	}
	return k
}

// IsWellFormed reports whether a body may travel on the link (queries and their answers may not), and whether its texts
// are short enough: they become keys of the state, and are repeated in answers.
func IsWellFormed(b *wirepb.Body) bool {
	switch k := b.GetKind().(type) {
	case *wirepb.Body_HoldRequest:
		m := k.HoldRequest
		return AreWithin(IDMax, m.GetHoldId(), m.GetPaymentId(), m.GetGrantId()) &&
			AreWithin(TextMax, m.GetPurpose(), m.GetInstitution(), m.GetVisitId())
	case *wirepb.Body_HoldAnswer:
		m := k.HoldAnswer
		return AreWithin(IDMax, m.GetHoldId(), m.GetLimitedBy(), m.GetCode()) &&
			AreWithin(TextMax, m.GetPayer(), m.GetPayerName())
	case *wirepb.Body_Capture:
		m := k.Capture
		return AreWithin(IDMax, m.GetHoldId(), m.GetPaymentId()) && AreWithin(TextMax, m.GetActId())
	case *wirepb.Body_Release:
		m := k.Release
		return AreWithin(IDMax, m.GetHoldId(), m.GetPaymentId()) && AreWithin(TextMax, m.GetActId())
	case *wirepb.Body_Outcome:
		m := k.Outcome
		return AreWithin(IDMax, m.GetHoldId(), m.GetState()) && AreWithin(TextMax, m.GetActId())
	case *wirepb.Body_Enquiry:
		return AreWithin(IDMax, k.Enquiry.GetHoldId(), k.Enquiry.GetPaymentId())
	case *wirepb.Body_EnquiryAnswer:
		return AreWithin(IDMax, k.EnquiryAnswer.GetHoldId())
	case *wirepb.Body_GrantNotice:
		m := k.GrantNotice
		return AreWithin(IDMax, m.GetGrantId(), m.GetRelation(), m.GetStatus(), m.GetChannel(), m.GetFunding(),
			m.GetHotline(), m.GetEndCause()) &&
			AreWithin(TextMax, m.GetPayer(), m.GetPayerName())
	case *wirepb.Body_GrantConsent:
		return AreWithin(IDMax, k.GrantConsent.GetGrantId())
	case *wirepb.Body_MandateNotice:
		m := k.MandateNotice
		return AreWithin(IDMax, m.GetMandateId(), m.GetGrantId(), m.GetPurpose(), m.GetStatus())
	case *wirepb.Body_MandateResult:
		m := k.MandateResult
		return AreWithin(IDMax, m.GetMandateId(), m.GetStatus(), m.GetCode(), m.GetPaymentId())
	case *wirepb.Body_Refund:
		m := k.Refund
		return AreWithin(IDMax, m.GetRefundId(), m.GetHoldId(), m.GetPaymentId())
	case *wirepb.Body_RefundAnswer:
		m := k.RefundAnswer
		return AreWithin(IDMax, m.GetRefundId(), m.GetHoldId(), m.GetState(), m.GetCode())
	case *wirepb.Body_GrantRenounced:
		return AreWithin(IDMax, k.GrantRenounced.GetGrantId())
	case *wirepb.Body_IndexWanted:
		return AreWithin(IDMax, k.IndexWanted.GetAfter())
	case *wirepb.Body_IndexPage:
		return AreWithin(IDMax, k.IndexPage.GetNext())
	case *wirepb.Body_InsuranceEnded:
		return AreWithin(IDMax, k.InsuranceEnded.GetGrantId())
	case *wirepb.Body_Rejected:
		return AreWithin(TextMax, k.Rejected.GetReason())
	}
	return false
}

// AreWithin reports whether no text has more than so many bytes.
func AreWithin(most int, texts ...string) bool {
	return !slices.ContainsFunc(texts, func(s string) bool { return len(s) > most })
}

// IsIDOf reports whether a region made an id: ids name their region, so that none can act on another's payments.
func IsIDOf(letter, id string, region federation.Region) bool {
	return strings.HasPrefix(id, letter+"-"+string(region)+"-")
}

package api

import "slices"

// Role is a set of operations that a platform's key may ask for. A key has one or several.
type Role string

// The roles. What each may do stands in permitted.
const (
	RoleAll        Role = "all"        // everything except the supervision feed
	RoleRead       Role = "read"       // everything that changes nothing, quotes and searches included
	RolePayments   Role = "payments"   // of a hospital, pharmacy or tax office: payments, their refunds, quotes
	RoleGrants     Role = "grants"     // of a citizens' app or a counter: grants, their order and mandates, statements
	RoleRefunds    Role = "refunds"    // of a back office: refunds, and the payments that they belong to
	RoleStatements Role = "statements" // of an enquiry counter: statements and quotas only
	// RoleSupervision reads all movements of the region. No other role includes it.
	RoleSupervision Role = "supervision"
)

// Roles are all of them.
func Roles() []Role {
	return []Role{RoleAll, RoleRead, RolePayments, RoleGrants, RoleRefunds, RoleStatements, RoleSupervision}
}

// ValidRoles reports whether there is a role, and all are known.
func ValidRoles(roles []Role) bool {
	return len(roles) > 0 && len(roles) <= len(Roles()) &&
		!slices.ContainsFunc(roles, func(r Role) bool { return !slices.Contains(Roles(), r) })
}

// roleOperations lists the operations of a role that is a list; every list has the public ones.
func roleOperations(r Role) []string {
	public := []string{"getCommitment", "getRules", "getInfo", "listRegions", certificateID}
	notices := []string{"listNotices", "getNoticeKeys", "getNoticeAddresses"}
	refunds := []string{
		"getPayment", "searchPayments", "createRefund", "listRefunds", "getRefund", "getTrace", "getEvidence", "listPayments",
		"listRefundsOfDay", dailyBillID,
	}
	switch r {
	case RolePayments:
		return append(slices.Concat(public, notices, refunds), "quote", "createPayment", "confirmPayment", "cancelPayment",
			"completePayment", settleID, reverseID, "setNoticeAddresses")
	case RoleGrants:
		return append(slices.Concat(public, notices), "createGrant", "getGrant", "searchGrants", "patchGrant", "revokeGrant",
			"suspendGrant", "resumeGrant", "acceptGrant", "renounceGrant", "setOrder", "createMandate", "listMandates",
			"createTopUp", "listTopUps", "deleteMandates", "summarizeGrants", "quotas", "statements", "setNoticeAddresses",
			"setNoticeKinds")
	case RoleRefunds:
		return slices.Concat(public, notices, refunds)
	case RoleStatements:
		return append(public, "quotas", "statements")
	case RoleSupervision:
		return append(public, supervisionID)
	case RoleAll, RoleRead:
	}
	return nil
}

// May reports whether a role may ask for an operation.
func (r Role) May(op Operation) bool {
	switch r {
	case RoleAll:
		return op.ID != supervisionID
	case RoleRead:
		return !op.Write && op.ID != supervisionID
	case RolePayments, RoleGrants, RoleRefunds, RoleStatements, RoleSupervision:
	}
	return slices.Contains(roleOperations(r), op.ID)
}

// MayPay reports whether a key with these roles can create payments.
func MayPay(roles []string) bool { return hasRoleFor(roles, "createPayment") }

// MayBind reports whether a key with these roles can create grants.
func MayBind(roles []string) bool { return hasRoleFor(roles, "createGrant") }

func hasRoleFor(roles []string, write string) bool {
	return slices.ContainsFunc(roles, func(r string) bool { return Role(r).May(Operation{ID: write, Write: true}) })
}

func mayAsk(roles []Role, op Operation) bool {
	return slices.ContainsFunc(roles, func(r Role) bool { return r.May(op) })
}

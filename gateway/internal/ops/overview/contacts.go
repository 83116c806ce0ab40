package overview

// This file adds the duty contacts of peers to the problems that require a call.

import (
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/client/admin"
)

// contactsMax limits the contacts of one problem. Each peer's own entry always has its contact.
const contactsMax = 5

// findContact returns the duty contact that root.SetContact has stored among a member's aliases, or "".
func (j *judge) findContact(region string) string {
	if j.InForce.Directory == nil {
		return ""
	}
	m, ok := j.InForce.Directory.Member(federation.Region(region))
	if !ok {
		return ""
	}
	for _, alias := range m.Aliases {
		if text, found := strings.CutPrefix(alias, "contact:"+region+":"); found {
			return text
		}
	}
	return ""
}

// addContact adds a peer's contact to the problem that was reported with this judgement.
func (j *judge) addContact(reported admin.Judgement, n *admin.Neighbour) admin.Judgement {
	at := slices.IndexFunc(j.out.Troubles, func(t admin.Trouble) bool { return t.Title == reported.Why })
	if t := &j.out.Troubles[at]; n.Contact != "" && t.Code != "pair_paused" {
		appendContacts(t, admin.Contact{Region: n.Region, Name: n.Name, Text: n.Contact})
	}
	return reported
}

// appendContacts adds contacts up to the limit. It makes a new list, because copies of a problem share the old one.
func appendContacts(t *admin.Trouble, more ...admin.Contact) {
	if all := slices.Concat(t.ListContacts(), more); len(all) > 0 {
		t.Contacts = new(all[:min(len(all), contactsMax)])
	}
}

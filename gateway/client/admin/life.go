package admin

// This file declares the request that enters life events.

// LifeEventsPath is the endpoint that takes LifeEvents by POST.
const LifeEventsPath = "/admin/v1/life-events"

// LifeEvents are 1 to 128 events of people who are insured in the region.
type LifeEvents struct {
	Events []LifeEvent `json:"events"`
}

// LifeEvent is a move, a death or a new identity number.
type LifeEvent struct {
	Number   string `json:"number"`            // the agency's own; an event with a known number is not entered again
	Kind     string `json:"kind"`              // moved_out, died, new_number, new_name, moved_back or death_withdrawn
	IDType   string `json:"id_type,omitempty"` // the default is 01, the resident identity card
	IDNumber string `json:"id_number"`
	Name     string `json:"name"`

	// The new identity, for new_number. The defaults are 01 and the present name. new_name has only NewName.
	NewIDType   string `json:"new_id_type,omitempty"`
	NewIDNumber string `json:"new_id_number,omitempty"`
	NewName     string `json:"new_name,omitempty"`
}

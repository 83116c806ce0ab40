package admin

// Institution is a designated institution. The dates have the form YYYY-MM-DD and are inclusive. An empty date means
// no limit.
type Institution struct {
	Code       string   `json:"code"`
	Name       string   `json:"name"`
	Kind       string   `json:"kind"`
	Purposes   []string `json:"purposes"`
	ValidFrom  string   `json:"valid_from,omitempty"`
	ValidUntil string   `json:"valid_until,omitempty"`
}

// InstitutionEntry is the institution that a payment with its code finds.
type InstitutionEntry struct {
	Institution Institution `json:"institution"`
	Source      string      `json:"source"` // table or rules
	ValidToday  bool        `json:"valid_today"`
}

// Institutions is one page of the table, in the order of the codes.
type Institutions struct {
	Institutions []Institution `json:"institutions"`
	Total        int           `json:"total"`          // entries in the whole table
	InRules      int           `json:"in_rules"`       // institutions that the rules in force list
	Next         string        `json:"next,omitempty"` // the value of after for the next page
}

// InstitutionImport changes the table of institutions. A code may appear only once.
type InstitutionImport struct {
	Put    []Institution `json:"put,omitempty"`    // each replaces the whole entry with its code
	Remove []string      `json:"remove,omitempty"` // codes
	// Replace also removes every entry that Put does not list. The import is rejected if those are more than MaxRemovals.
	Replace     bool `json:"replace,omitempty"`
	MaxRemovals int  `json:"max_removals,omitempty"`
}

// InstitutionChanges says what an import changes.
type InstitutionChanges struct {
	Added     int `json:"added"`
	Changed   int `json:"changed"`
	Unchanged int `json:"unchanged"`
	Removed   int `json:"removed"`
	Total     int `json:"total"` // entries in the table afterwards
	// Absent has the codes to remove that the table does not have.
	Absent []string `json:"absent"`
	// StillInRules has the codes to remove that present or future rules list. An import with any is rejected.
	StillInRules []string `json:"still_in_rules"`
	// Digest names the list. It is set if the import needs a second operator.
	Digest string `json:"digest,omitempty"`
}

package client

// Rules are the public part of a region's rules in force.
type Rules struct {
	AnnualShare            string            `json:"annual_share"` // "0.60"
	RetainedFloor          string            `json:"retained_floor"`
	VisitLimits            map[string]string `json:"visit_limits"` // by purpose
	DecideWithinSecondsMax int               `json:"decide_within_seconds_max"`
	Purposes               []string          `json:"purposes"`
	Relations              []string          `json:"relations"`
	Hotline                string            `json:"hotline"`

	Premiums        map[string]PremiumRule `json:"premiums,omitzero"` // by purpose
	EmergencyDays   int                    `json:"emergency_days"`    // 0: an emergency payment cannot be completed
	Consent         string                 `json:"consent,omitempty"` // payer, both or both_cross_province
	OwnAccount      string                 `json:"own_account,omitempty"`
	WalletFirst     bool                   `json:"wallet_first"`
	KinAccountCode  string                 `json:"kin_account_code,omitempty"` // accept or refuse
	PurposesByScope map[string][]string    `json:"purposes_by_scope,omitempty"`
	FundingByScope  map[string][]string    `json:"funding_by_scope,omitempty"` // a missing scope allows both fundings
	TopUps          TopUpRules             `json:"top_ups,omitzero"`
	YearStarts      string                 `json:"year_starts,omitempty"` // "01-01"
	BindingChecks   BindingRules           `json:"binding_checks,omitzero"`
	// BirthCertificateIDType is the id_type of a birth certificate, or empty if the region accepts none.
	BirthCertificateIDType string `json:"birth_certificate_id_type,omitempty"`
}

// PremiumRule is a yearly premium and its collection season.
type PremiumRule struct {
	Amount      string `json:"amount"`
	SeasonFrom  string `json:"season_from"`  // "09-01"
	SeasonTo    string `json:"season_to"`    // before SeasonFrom if the season crosses New Year
	InsuredYear int    `json:"insured_year"` // the default year of a premium that is paid today
}

// TopUpRules limit the top-ups of a wallet. An empty field means no limit.
type TopUpRules struct {
	AmountMax string `json:"amount_max,omitempty"`
	PerDayMax int    `json:"per_day_max,omitempty"`
}

// BindingRules are the checks that a new grant must pass.
type BindingRules struct {
	OneSpouse        bool `json:"one_spouse"`
	Ages             bool `json:"ages"`
	BeneficiariesMax int  `json:"beneficiaries_max,omitempty"` // 0 means no limit
}

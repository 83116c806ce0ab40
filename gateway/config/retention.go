package config

// Retention says when archives and identities expire. Nothing is deleted until two security officers order it.
type Retention struct {
	Years int `yaml:"years"` // 0: nothing ever expires
}

// The range of Retention.Years. The state machine enforces the minimum too.
const retentionYearsMin, retentionYearsMax = 3, 100

func (r Retention) validate(p *problems) {
	p.checkPair(r.Years == 0 || r.Years >= retentionYearsMin && r.Years <= retentionYearsMax, "retention.years",
		"must be 0 (never delete), or from 3 to 100", "必须为 0（永不删除）或 3 至 100")
}

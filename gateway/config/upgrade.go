package config

// Upgrade steers when the region takes the effects version of a newer program. By default it does so as soon as every
// member runs that program; from then on there is no way back.
type Upgrade struct {
	Hold    bool     `yaml:"hold"`    // this node does not agree yet, so that all can still go back
	Without []string `yaml:"without"` // lost members that are not waited for, or "opening"
}

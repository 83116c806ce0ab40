package federation

// This file resolves the aliases of members.

// AliasesMax limits the aliases of one member. Every release rejects a directory with more.
const AliasesMax = 64

// aliasPatterns returns the aliases that cover a region code, the most specific first. A member can have 64 aliases,
// but a province has up to 200 districts. So 5101** covers all codes of a prefecture, and 51**** those of a province.
func aliasPatterns(code Region) [2]string {
	return [2]string{string(code[:4]) + "**", string(code[:2]) + "****"}
}

// Resolve returns the member that a code or an alias refers to. A member's own code takes precedence over any alias,
// and an exact alias takes precedence over a pattern such as 5101** or 51****. The aliases that state a clearing
// center, a successor, a bank account, a subject or root keys refer to no member.
func (d *Directory) Resolve(codeOrAlias string) (Region, bool) {
	if isClearingFact(codeOrAlias) || IsRootAlias(codeOrAlias) || IsSubjectAlias(codeOrAlias) {
		return "", false
	}
	code := Region(codeOrAlias)
	if _, ok := d.members[code]; ok {
		return code, true
	}
	if r, ok := d.aliases[codeOrAlias]; ok || !code.Valid() {
		return r, ok
	}
	for _, pattern := range aliasPatterns(code) {
		if r, ok := d.aliases[pattern]; ok {
			return r, true
		}
	}
	return "", false
}

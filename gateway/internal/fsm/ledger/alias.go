package ledger

// This file handles the aliases that the directory lists for regions. They are resolved before a command is proposed,
// so the state and the messages to peers contain only the members' own codes.

import "cmp"

// ResolveRegion returns the code of the member that an alias refers to. It returns any other text unchanged.
func (f InForce) ResolveRegion(codeOrAlias string) string {
	if f.Directory == nil || codeOrAlias == string(f.Self) {
		return codeOrAlias
	}
	member, _ := f.Directory.Resolve(codeOrAlias)
	return cmp.Or(string(member), codeOrAlias)
}

// Matches reports whether a request has the content that was recorded. It does if the two are identical, or if they
// differ only in the aliases that they use for the same regions.
func (rec *RequestRecord) Matches(r *Request) bool {
	return rec.Digest == r.Digest || rec.Resolved.digestOr(rec.Digest) == r.Resolved.digestOr(r.Digest)
}

func (r *ResolvedDigest) digestOr(sent [32]byte) [32]byte {
	if r == nil {
		return sent
	}
	return r.Digest
}

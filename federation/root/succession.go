package root

// This file replaces root keys. The chain of root sets is stored as aliases, which only the functions here may write.

import (
	"bytes"
	"slices"
	"strings"

	"gongji/federation"
)

func withoutRoots(aliases []string) []string {
	return slices.DeleteFunc(slices.Clone(aliases), federation.IsRootAlias)
}

func checkNotRootAlias(alias string) error {
	if !federation.IsRootAlias(alias) {
		return nil
	}
	return refuse("%q cannot be changed by hand; use gateway office roots", "%q 不能手工修改；请使用 gateway office roots", alias)
}

func readChain(d *federation.DirectoryData) (federation.RootChain, error) {
	chain, err := d.RootChain()
	if err != nil {
		return nil, refuse("the root keys in the draft are corrupted; delete the draft and repeat its changes",
			"草稿中的根密钥信息已损坏；请删除草稿并重做其中的修改")
	}
	return chain, nil
}

// setChain gives each piece to the member with the fewest aliases. It leaves the draft unchanged if they do not fit.
func setChain(d *federation.DirectoryData, chain federation.RootChain) error {
	lists, room := make([][]string, len(d.Members)), 0
	for i, m := range d.Members {
		lists[i] = withoutRoots(m.Aliases)
		room += max(federation.AliasesMax-len(lists[i]), 0)
	}
	pieces := chain.Aliases()
	if len(chain) > federation.RootSetsMax || len(pieces) > min(room, federation.RootAliasesMax) {
		return refuse("the directory has no room for %d root sets in %d aliases; remove aliases that members do not need",
			"目录容纳不下 %d 组根密钥（%d 个别名）；请移除成员不再需要的别名", len(chain), len(pieces))
	}
	for _, piece := range pieces {
		fewest := 0
		for i := range lists {
			if len(lists[i]) < len(lists[fewest]) {
				fewest = i
			}
		}
		lists[fewest] = append(lists[fewest], piece)
		slices.Sort(lists[fewest])
	}
	for i := range lists {
		d.Members[i].Aliases = lists[i]
	}
	return nil
}

// KeepRootChain hides the chain from a change, and then spreads it over the members again. The chain therefore takes
// no member's room for aliases, and survives the removal of a member. A change may store a new chain.
func KeepRootChain(d *federation.DirectoryData, change func(*federation.DirectoryData) error) error {
	chain, err := readChain(d)
	if err != nil {
		return err
	}
	if len(chain) == 0 {
		return change(d)
	}
	if err = setChain(d, nil); err == nil {
		err = change(d)
	}
	if stored, _ := d.RootChain(); err != nil || len(stored) > 0 {
		return err
	}
	return setChain(d, chain)
}

// ChangeRoots makes next the successor of the current roots, from the draft's version on. It replaces a successor that
// is not published yet, and keeps its signatures if it is the same. It returns ErrDraft and leaves the draft unchanged
// if next is invalid or changes nothing, or if there is no room. chain is the draft's, which KeepRootChain may hide.
func ChangeRoots(d *federation.DirectoryData, chain federation.RootChain, current, next federation.Roots) error {
	isSame := func(r federation.Roots) bool { return r.HasKeysOf(next) && r.Threshold == next.Threshold }
	switch n := len(chain); {
	case d.Version == 1:
		return refuse("no version is published yet; start again with gateway office init and the correct root keys",
			"尚未发布任何版本；请用正确的根密钥重新执行 gateway office init")
	case next.Check() != nil:
		return refuse("the new root keys are invalid: %v", "新的根密钥无效：%v", next.Check())
	case isSame(current):
		return refuse("these are the current root keys; to cancel a replacement, delete the draft",
			"这些就是当前的根密钥；如需取消更换，请删除草稿")
	case n == 0:
		chain = federation.RootChain{{Roots: current, From: 1}}
	case chain[n-1].From == d.Version && isSame(chain[n-1].Roots):
		return setChain(d, chain)
	case chain[n-1].From == d.Version:
		chain = chain[:n-1]
	}
	for _, set := range chain {
		for _, k := range next.Keys { // signatures are stored by ID
			if slices.ContainsFunc(set.Keys, func(o federation.RootKey) bool {
				return (o.ID == k.ID) != bytes.Equal(o.Public, k.Public)
			}) {
				return refuse("root key %s shares only its ID or its public key with an earlier one; create a new key",
					"根密钥 %s 与此前的某个密钥只有 ID 或公钥之一相同；请生成新密钥", k.ID)
			}
		}
	}
	return setChain(d, append(slices.Clip(chain), federation.RootSet{Roots: next, From: d.Version}))
}

// SignSuccession adds a signature to the draft's new root set. It returns ErrDraft if the draft has no new set, or if
// the key belongs neither to that set nor to its predecessor.
func SignSuccession(d *federation.DirectoryData, sign federation.SignFunc) error {
	chain, err := readChain(d)
	if err != nil {
		return err
	}
	i := len(chain) - 1
	if i < 1 || chain[i].From != d.Version {
		return refuse("the draft does not change the root keys", "草稿未更改根密钥")
	}
	id, signature, err := sign(chain.Message(i))
	if err != nil {
		return err
	}
	if !slices.Contains(slices.Concat(listIDs(chain[i-1].Keys), listIDs(chain[i].Keys)), id) {
		return refuse("key %s is not a root key before or after this change, so nothing was written",
			"密钥 %s 在此次变更前后都不是根密钥，未写入任何内容", id)
	}
	others := slices.DeleteFunc(chain[i].Signatures, func(g federation.RootSignature) bool { return g.KeyID == id })
	chain[i].Signatures = append(others, federation.RootSignature{KeyID: id, Signature: signature}) //nolint:gocritic // same
	return setChain(d, chain)
}

func listIDs(keys []federation.RootKey) []string {
	ids := make([]string, len(keys))
	for i, k := range keys {
		ids[i] = k.ID
	}
	return ids
}

// listOnlyIn returns the IDs of the keys that a has and b lacks.
func listOnlyIn(a, b federation.Roots) []string {
	return listIDs(slices.DeleteFunc(slices.Clone(a.Keys), b.Has))
}

// ListOthers returns the IDs of the root keys that are not among the signers.
func ListOthers(roots federation.Roots, signers []string) string {
	return strings.Join(slices.DeleteFunc(listIDs(roots.Keys), func(id string) bool {
		return slices.Contains(signers, id)
	}), ", ")
}

// AwaitedSigners says who must still sign the chain's last set, and returns nothing if it is complete. Besides both
// quorums, every added key must sign, which proves that its holder can use it.
func AwaitedSigners(s federation.Sealer, chain federation.RootChain) []Line {
	i := len(chain) - 1
	if i < 1 {
		return nil
	}
	var out []Line
	old, next := chain[i-1].Roots, chain[i].Roots
	if good := chain.Signers(s, i, old); len(good) < old.Threshold {
		out = append(out, line("%d more of the current holders must sign the new root keys: %s",
			"还须 %d 名现任持有人签署新的根密钥：%s", old.Threshold-len(good), ListOthers(old, good)))
	}
	good := chain.Signers(s, i, next)
	if len(good) < next.Threshold {
		out = append(out, line("%d more of the future holders must sign the new root keys: %s",
			"还须 %d 名继任持有人签署新的根密钥：%s", next.Threshold-len(good), ListOthers(next, good)))
	}
	for _, id := range listOnlyIn(next, old) {
		if !slices.Contains(good, id) {
			out = append(out, line("the added key %s must sign the new root keys", "新增的密钥 %s 须签署新的根密钥", id))
		}
	}
	return out
}

// CheckRoots returns ErrDraft unless after keeps the root sets of before, and adds at most one that succeeds the
// current roots. Members would otherwise reject it. The added set may still lack signatures.
func CheckRoots(s federation.Sealer, roots federation.Roots, before, after *federation.DirectoryData) error {
	known, _ := before.RootChain()
	chain, err := readChain(after)
	if err != nil || len(known)+len(chain) == 0 {
		return err
	}
	published := chain
	if n := len(chain); n > 0 && chain[n-1].From == after.Version {
		published = chain[:n-1]
	}
	isFirst := len(known) == 0 && len(published) == 1 && published[0].HasKeysOf(roots) &&
		published[0].Threshold >= roots.Threshold
	if isFirst || len(published) == len(known) && published.Extends(known) && published.IsTrusted(s, roots) {
		return nil
	}
	return refuse("the draft does not continue the published root keys; delete it and repeat its changes",
		"草稿未接续已发布的根密钥；请删除草稿并重做其中的修改")
}

// rootChanges describes each root set that after adds.
func rootChanges(before, after *federation.DirectoryData) []Line {
	known, _ := before.RootChain()
	chain, _ := after.RootChain()
	if len(known) > 1 && !chain.Extends(known) {
		return append([]Line{line("an earlier change of the ROOT KEYS IS REMOVED", "此前的根密钥变更被移除")},
			rootChanges(&federation.DirectoryData{}, after)...)
	}
	var out []Line
	for i := max(len(known), 1); i < len(chain); i++ {
		old, next := chain[i-1].Roots, chain[i].Roots
		out = append(out, line("the ROOT KEYS CHANGE in version %d: %d of %d must sign, instead of %d of %d",
			"根密钥自第 %d 版起变更：签名门限为 %d/%d，原为 %d/%d", chain[i].From, next.Threshold, len(next.Keys), old.Threshold,
			len(old.Keys)))
		for _, id := range listOnlyIn(old, next) {
			out = append(out, line("root key %s is retired", "根密钥 %s 停用", id))
		}
		for _, id := range listOnlyIn(next, old) {
			out = append(out, line("root key %s is added", "新增根密钥 %s", id))
		}
	}
	return out
}

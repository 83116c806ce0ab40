package upkeep

// This file keeps the locked kit in the backup target current.
//
// Only the leader that has locked a kit can unlock it. So that later leaders need not write it again, a kit has a
// proof: the digest of its content, encrypted with a data key that also authenticates the whole file.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

const (
	kitCheckEvery = 5 * time.Minute // of the shared files and of the stored kit
	kitListEvery  = 10 * time.Second
	kitsTried     = 4 // to find one that is not corrupted
	proofPurpose  = "gongji kit proof v1"
)

// storedKit is what this leader has found in the target.
type storedKit struct {
	situation string // all that makes a kit outdated and is cheap to compare
	term      uint64
	ids       []string
	at        time.Time
}

// kitPlan is what a kit must have.
type kitPlan struct {
	in      ledger.InForce
	ids     []string // empty for a key module without a device
	holders []access.RecoveryKey
	peers   []config.Peer
}

// AwaitKit returns nil if a verified kit has some keys, or if the region needs none. Only the leader knows.
func (k *Keeper) AwaitKit(ids ...string) error {
	if k.Ledger.InForce().Upkeep == nil || k.usesModule() {
		return nil
	}
	lead, _ := k.Log.Leadership()
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, id := range ids {
		if k.stored.term != lead.Term || !slices.Contains(k.stored.ids, id) {
			return waitFor("the backup target does not have the key %s yet", "备份位置中还没有密钥 %s", id)
		}
	}
	return nil
}

func (k *Keeper) planKit() (kitPlan, error) {
	p := kitPlan{in: k.Ledger.InForce()}
	own, err := k.listKeys()
	if err != nil {
		return p, err
	}
	if !k.usesModule() {
		p.ids = own.ids()
	}
	if _, has := own[p.in.Keys.Data]; !has || p.in.Directory == nil {
		return p, waitFor("the leader lacks the data key or the directory", "主节点缺少数据密钥或成员目录")
	}
	if p.peers, err = k.listPeers(); err != nil {
		return p, err
	}
	p.holders, err = leader.ReadOwnState(k.Log, k.Ledger, ledger.View.RecoveryKeys)
	return p, err
}

func (k *Keeper) keepKit(ctx context.Context, thorough bool) error {
	if k.Target == nil {
		return nil // it has its own finding
	}
	lead, _ := k.Log.Leadership()
	p, err := k.planKit()
	if err != nil {
		return err
	}
	situation := fmt.Sprint(lead.Term, p.ids, p.holders, p.peers, p.in.Directory.Version(), p.in.History.Generation,
		k.readInstance())
	k.mu.Lock()
	known := k.stored
	k.mu.Unlock()
	if situation == known.situation && !thorough && !k.hasPassed(kitCheckEvery, known.at) && k.hasKit(ctx) {
		return nil
	}
	found := storedKit{}
	name, err := k.updateKit(ctx, &p)
	if err == nil {
		found = storedKit{situation: situation, term: lead.Term, ids: p.ids, at: k.Now()}
	}
	if err == nil && !k.Config.Backup.KeepAll {
		if err = k.Target.RemoveKitsBefore(ctx, name); err != nil {
			found.situation = ""
			err = bilingual.Errorf("failed to remove older copies, which former recovery keys can open",
				"未能删除旧副本，原有的恢复密钥仍可打开它们: %w", err)
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.stored = found
	return err
}

// hasKit is false soon after the backup has begun again in an empty target.
func (k *Keeper) hasKit(ctx context.Context) bool {
	if !k.hasPassed(kitListEvery, k.kitListed) {
		return true
	}
	k.kitListed = k.Now()
	names, err := k.Target.ListKits(ctx)
	return err != nil || len(names) > 0 // The health check reports a target that cannot be read.
}

// awaitTarget returns nil if the target belongs to this cluster. The continuous backup claims it.
func (k *Keeper) awaitTarget(ctx context.Context, h ledger.History) error {
	g, err := k.Target.Generation(ctx)
	if err == nil && (g.History != h.ID || g.Number != h.Generation) {
		return waitFor("the continuous backup has not claimed the target", "持续备份尚未使用该备份位置")
	}
	return err
}

// updateKit returns the name of a kit that follows the plan, and stores one if necessary.
func (k *Keeper) updateKit(ctx context.Context, p *kitPlan) (string, error) {
	if err := k.awaitTarget(ctx, p.in.History); err != nil {
		return "", err
	}
	digest, err := k.digestPlan(p)
	if err != nil {
		return "", err
	}
	names, err := k.Target.ListKits(ctx)
	if err != nil {
		return "", err
	}
	for i, name := range names[:min(len(names), kitsTried)] {
		locked, proven, failed := k.readKit(ctx, name)
		if failed != nil {
			return "", failed
		}
		if i == 0 && bytes.Equal(proven, digest) {
			return name, nil
		}
		if locked != nil {
			err = k.checkSuccessor(ctx, p, locked)
			break
		}
	}
	if err != nil {
		return "", err
	}
	return k.storeKit(ctx, p, digest, names)
}

// checkSuccessor returns nil if a kit may replace the stored one. No later kit may lack its keys, so a new key must
// first be on a majority of the voters, where it survives the loss of this leader. So must the device's own key.
func (k *Keeper) checkSuccessor(ctx context.Context, p *kitPlan, before *kit.Locked) error {
	added := slices.DeleteFunc(slices.Clone(p.ids), func(id string) bool { return slices.Contains(before.KeyIDs, id) })
	if err := checkNoKeyLost(p, before); err != nil {
		return err
	}
	if err := k.awaitMostDevices(ctx); err != nil || len(added) == 0 {
		return err
	}
	voters, having := slices.DeleteFunc(k.survey(ctx), func(h holder) bool { return !h.Voter }), 0
	for _, h := range voters {
		if listLacking(&p.in, added, h.Keys) == "" {
			having++
		}
	}
	if having > len(voters)/2 {
		return nil
	}
	return waitFor("most nodes do not have the keys %s yet", "多数节点尚未持有密钥 %s", strings.Join(added, " "))
}

func checkNoKeyLost(p *kitPlan, before *kit.Locked) error {
	lost := slices.DeleteFunc(slices.Clone(before.KeyIDs), func(id string) bool {
		return slices.Contains(p.ids, id) || p.in.Destructions[id] != nil
	})
	if len(lost) == 0 {
		return nil
	}
	return waitFor("the stored copy has the keys %s, which the leader lacks or cannot copy: start the node that has "+
		"them, or finish the changeover to the device. If they are lost or in a module without a device, move the "+
		"folder kits out of the target",
		"已存的副本含有密钥 %s，而主节点没有或无法复制这些密钥：请启动持有这些密钥的节点，或完成向密码设备的切换。"+
			"如密钥已丢失或位于不带密码设备的模块中，请把 kits 目录移出备份位置",
		strings.Join(lost, " "))
}

// digestPlan leaves out what differs from node to node.
func (k *Keeper) digestPlan(p *kitPlan) ([]byte, error) {
	c := k.Config
	c.NodeID, c.Listen, c.Peers = "", config.Listen{}, p.peers
	files, err := kit.CollectFiles(c, p.in.Directory.Signed(), len(p.ids) > 0)
	if err != nil {
		return nil, err
	}
	parts := []any{files, p.ids, p.holders, p.in.History.Generation}
	if kit.HasDevice(k.Ring) { // A region that returns to key files must not keep a kit that needs the device.
		parts = append(parts, "device", k.readInstance())
	}
	text, err := json.Marshal(parts)
	sum := k.Suite.Sum(text)
	return sum[:], err
}

// digestFile returns what the proof of a kit authenticates.
func (k *Keeper) digestFile(l kit.Locked) ([]byte, error) {
	l.Proof = nil
	text, err := json.Marshal(l)
	sum := k.Suite.Sum([]byte(proofPurpose), text)
	return sum[:], err
}

// readKit returns nil for a corrupted kit. The digest of its plan is nil if this node lacks the key of the proof.
func (k *Keeper) readKit(ctx context.Context, name string) (*kit.Locked, []byte, error) {
	text, err := k.Target.ReadKit(ctx, name, kit.SizeMax)
	var l kit.Locked
	if errors.Is(err, backup.ErrCold) || err == nil && json.Unmarshal(text, &l) != nil {
		return nil, nil, nil //nolint:nilerr // a new kit replaces it
	}
	if err != nil {
		return nil, nil, err
	}
	file, err := k.digestFile(l)
	if err != nil {
		return nil, nil, err
	}
	switch proven, failed := k.Ring.Open(l.ProofKey, l.Proof, file); {
	case errors.Is(failed, crypto.ErrOpen):
		return nil, nil, nil
	case errors.Is(failed, crypto.ErrNoKey), errors.Is(failed, crypto.ErrDestroyed):
		return &l, nil, nil
	default:
		return &l, proven, failed
	}
}

// lockKit returns the file of a kit, and the shares that unlock it.
func (k *Keeper) lockKit(p *kitPlan, digest []byte) ([]byte, map[int][]byte, error) {
	c := k.Config
	c.Peers = p.peers
	var packed kit.Kit
	var err error
	packed.Files, err = kit.CollectFiles(c, p.in.Directory.Signed(), len(p.ids) > 0)
	if err == nil && len(p.ids) > 0 {
		packed.Keys, err = k.copyKeys(&p.in, p.ids)
	}
	if err != nil {
		return nil, nil, err
	}
	l := kit.Locked{Region: c.Region, Made: k.Now().UTC().Truncate(time.Second), KeyIDs: p.ids, ProofKey: p.in.Keys.Data}
	shares, err := l.Lock(k.Suite, &packed, p.holders)
	if err != nil {
		return nil, nil, err
	}
	file, err := k.digestFile(l)
	if err == nil {
		l.Proof, err = k.Ring.Seal(l.ProofKey, digest, file)
	}
	text, failed := json.Marshal(l)
	if len(text) > kit.SizeMax {
		failed = bilingual.Errorf("the files that the configuration names are too large", "配置所指的文件过大")
	}
	return text, shares, errors.Join(err, failed)
}

// checkKit unlocks the file of a kit, and opens its keys.
func (k *Keeper) checkKit(text []byte, shares map[int][]byte, ids []string) error {
	var l kit.Locked
	if err := json.Unmarshal(text, &l); err != nil {
		return fmt.Errorf("%w: %w", backup.ErrDamaged, err)
	}
	packed, err := l.Unlock(k.Suite, shares)
	if err != nil || len(ids) == 0 {
		return err
	}
	defer clear(packed.Keys.Secret)
	return k.checkCopy(packed.Keys, ids)
}

func (k *Keeper) storeKit(ctx context.Context, p *kitPlan, digest []byte, older []string) (string, error) {
	text, shares, err := k.lockKit(p, digest)
	if err == nil {
		err = k.checkKit(text, shares, p.ids) // later leaders trust the proof
	}
	if err == nil {
		_, err = k.readNewest(ctx)
	}
	if err != nil {
		return "", err
	}
	if !leader.Leads(k.Log) {
		return "", waitFor("this node is no longer the leader", "本节点已不是主节点")
	}
	generation := p.in.History.Generation
	index := backup.NextKitIndex(older, generation, k.Log.Status().AppliedIndex)
	name, err := k.Target.StoreKit(ctx, generation, index, text)
	if err != nil {
		return "", err
	}
	back, err := k.Target.ReadKit(ctx, name, kit.SizeMax)
	if err == nil && !bytes.Equal(back, text) {
		err = fmt.Errorf("%s: %w", name, backup.ErrDamaged)
	}
	if err != nil { // a restore would take this one, and retries must not hide the last good one
		return "", errors.Join(err, k.Target.RemoveKit(ctx, name))
	}
	k.Audit("kit_stored", slog.String("object", name), slog.Int("keys", len(p.ids)),
		slog.Int("recovery_keys", len(p.holders)))
	return name, nil
}

package upkeep

// This file sends keys to the members that lack them. A node never requests keys. It only names a fresh public key, to
// which a sender encrypts them. The sender calls the address in the Raft log, so only approved members receive keys.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

const (
	surveyEvery  = 10 * time.Second
	answerWithin = 5 * time.Second // a member that takes longer is unavailable
	resendMax    = time.Hour       // between two attempts at a member that does not keep the keys
	receiversMax = 16              // more than a region has members
	sharePurpose = "gongji shared keys v1"

	// questionPrefix begins every question of this package.
	questionPrefix = `{"upkeep":`
	askList        = "list"
	askReceiver    = "receiver" // like askList, but the node reads its ring again, and names a fresh key
	askTake        = "take"
)

type question struct {
	Ask    string          `json:"upkeep"`
	To     []byte          `json:"to,omitempty"`    // the receiver's fresh key
	Secret papers.Envelope `json:"secret,omitzero"` // of Copied
	Copied []byte          `json:"copied,omitempty"`
	Sample []byte          `json:"sample,omitempty"` // of the sender's device
}

// keySet has the IDs of keys, each with its public half or nil.
type keySet map[string][]byte

func (s keySet) ids() []string { return lists.Keys(s) }

func (s keySet) has(id string, public []byte) bool {
	own, found := s[id]
	return found && bytes.Equal(own, public)
}

type answer struct {
	Node     string `json:"upkeep_node"`
	Keys     keySet `json:"keys"`
	IsModule bool   `json:"module,omitempty"`
	Receiver []byte `json:"receiver,omitempty"`
	Problem  string `json:"problem,omitempty"`

	HasDevice bool      `json:"device,omitempty"`
	Match     string    `json:"match,omitempty"` // of its device with question.Sample
	Generated generated `json:"generated,omitzero"`
}

// holder is a member and its keys, which are nil if it has not listed them.
type holder struct {
	consensus.Member
	answer
}

func (h holder) explainAbsence() error {
	if h.Problem != "" {
		return waitFor("node %s: %.300s", "节点 %s：%.300s", h.ID, h.Problem)
	}
	return waitFor("node %s does not respond: start or remove it", "节点 %s 无响应：请启动或移除该节点", h.ID)
}

// sharing is what shareKeys remembers.
type sharing struct {
	settled string // the keys and the members at the last survey that left nothing to do
	at      time.Time
	sent    map[string]attempt // by member
}

// attempt is a transfer after which a member may still lack the keys.
type attempt struct {
	keys  string
	at    time.Time
	pause time.Duration
	err   error
}

// copiedKeys avoids repeated copies, each of which adds lines to the ring's journal.
type copiedKeys struct {
	kit.Keys

	ids      []string
	instance string
}

func (k *Keeper) usesModule() bool { return !kit.CanCopy(k.Ring) }

// readInstance changes when a device's module restarts, after which earlier copies may no longer open.
func (k *Keeper) readInstance() string {
	if module, ok := k.Ring.(interface{ Instance() string }); ok {
		return module.Instance()
	}
	return ""
}

// errOutage is no finding of the upkeep. The node reports it, and it says nothing about the keys or the kit.
var errOutage = bilingual.Errorf("the keys are unavailable", "密钥不可用")

// checkHealth returns errOutage with the name of an unavailable device.
func (k *Keeper) checkHealth() error {
	if ring, ok := k.Ring.(interface{ Health() error }); ok {
		if err := ring.Health(); err != nil {
			return fmt.Errorf("%w: %w", errOutage, err)
		}
	}
	return nil
}

// listKeys fails while the keys cannot be used. Such a member counts as unavailable, and neither has nor lacks a key.
func (k *Keeper) listKeys() (keySet, error) {
	if err := k.checkHealth(); err != nil {
		return nil, err
	}
	keys := keySet{}
	for _, use := range rotate.KeyUses() {
		ids, err := k.Ring.IDs(use)
		for i := 0; i < len(ids) && err == nil; i++ {
			if keys[ids[i]] = nil; use == crypto.UseSign || use == crypto.UseDecrypt {
				keys[ids[i]], err = k.Ring.Public(ids[i])
			}
		}
		if err != nil {
			return nil, fmt.Errorf("list the keys: %w", err)
		}
	}
	return keys, nil
}

// copyKeys copies the ring, which must have exactly these keys, none of them ordered destroyed.
func (k *Keeper) copyKeys(in *ledger.InForce, ids []string) (kit.Keys, error) {
	for _, id := range ids {
		if in.Destructions[id] != nil {
			return kit.Keys{}, waitFor("this node has not destroyed the key %s yet", "本节点尚未销毁密钥 %s", id)
		}
	}
	if known := k.keepCopyOf(ids); known.ids != nil {
		return known.Keys, nil
	}
	instance := k.readInstance()
	keys, err := kit.CopyKeys(k.Ring)
	if err != nil {
		return keys, err
	}
	if err = k.checkCopy(keys, ids); err != nil {
		return keys, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.copied = copiedKeys{keys, ids, instance}
	return keys, nil
}

func (k *Keeper) checkCopy(keys kit.Keys, ids []string) error {
	inside, err := k.ListCopied(keys)
	if err == nil && !slices.Equal(inside, ids) {
		return waitFor("the key ring has changed during the copy", "密钥环在复制期间发生了变化")
	}
	return err
}

// keepCopyOf drops a copy of other keys, so that a destroyed key does not stay in it.
func (k *Keeper) keepCopyOf(ids []string) copiedKeys {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !slices.Equal(k.copied.ids, ids) || k.copied.instance != k.readInstance() {
		k.copied = copiedKeys{}
	}
	return k.copied
}

func (k *Keeper) ask(ctx context.Context, m consensus.Member, q question) (answer, error) {
	var a answer
	text, err := json.Marshal(q)
	if err == nil {
		text, err = k.Group.AskNode(ctx, m.Addr, text)
	}
	switch {
	case err != nil || json.Unmarshal(text, &a) != nil || a.Node != m.ID:
		return answer{}, waitFor("node %s does not respond", "节点 %s 无响应", m.ID)
	case a.Problem != "":
		return answer{Problem: a.Problem}, holder{m, a}.explainAbsence()
	}
	return a, nil
}

// survey asks all members for their keys, including this node.
func (k *Keeper) survey(ctx context.Context) []holder {
	q := question{Ask: askList, Sample: k.sampleDevice()}
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	members := k.Group.Members()
	all := make([]holder, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() {
			a, _ := k.ask(ctx, m, q) // it has no keys then
			all[i] = holder{m, a}
		})
	}
	asking.Wait()
	return all
}

// awaitVoters returns nil if every voter has the keys that this node has under some IDs.
func (k *Keeper) awaitVoters(all []holder, ids ...string) error {
	own, err := k.listKeys()
	for _, h := range all {
		for _, id := range ids {
			switch {
			case err != nil || !h.Voter:
			case h.Keys == nil:
				return h.explainAbsence()
			case !h.Keys.has(id, own[id]):
				return waitFor("node %s lacks the key %s", "节点 %s 缺少密钥 %s", h.ID, id)
			}
		}
	}
	return err
}

func listLacking(in *ledger.InForce, ids []string, there keySet) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		_, found := there[id]
		return found || in.Destructions[id] != nil
	}), " ")
}

func (k *Keeper) shareKeys(ctx context.Context, thorough bool) error {
	own, err := k.listKeys()
	if err != nil {
		return err
	}
	ids, s := own.ids(), &k.sharing
	k.keepCopyOf(ids)
	situation := fmt.Sprint(ids, k.Group.Members())
	if situation == s.settled && !thorough && !k.hasPassed(surveyEvery, s.at) {
		return nil
	}
	in, err := k.readNewest(ctx) // a node that is cut off may not know that a member has left
	if err != nil {
		return err
	}
	before := s.sent
	s.settled, s.at, s.sent = "", k.Now(), map[string]attempt{}
	for _, h := range k.survey(ctx) {
		if h.Match == deviceOther {
			err = errors.Join(err, k.checkDevice(h))
			continue
		}
		lacking := listLacking(&in, ids, h.Keys)
		if h.Keys == nil || lacking == "" || h.ID == k.Config.NodeID {
			continue
		}
		last := before[h.ID]
		if need := fmt.Sprint(lacking, h.HasDevice); last.keys != need {
			last = attempt{keys: need}
		}
		if thorough || k.hasPassed(last.pause, last.at) {
			last.err = k.sendKeys(ctx, &in, h, ids)
			last.at, last.pause = k.Now(), min(max(2*last.pause, lookEvery), resendMax)
		}
		if last.err != nil {
			s.sent[h.ID], err = last, errors.Join(err, last.err)
		}
	}
	if err == nil {
		s.settled = situation
	}
	return err
}

func (k *Keeper) sendKeys(ctx context.Context, in *ledger.InForce, h holder, ids []string) error {
	a, err := k.ask(ctx, h.Member, question{Ask: askReceiver})
	lacking := listLacking(in, ids, a.Keys)
	if err != nil || lacking == "" {
		return err
	}
	if kit.HasDevice(k.Ring) && !a.HasDevice {
		return waitForChangeover(h.ID)
	}
	if a.IsModule || k.usesModule() {
		return waitFor("node %s lacks the keys %s, and the keys of a key module must be copied manually",
			"节点 %s 缺少密钥 %s，密钥模块中的密钥须手工复制", h.ID, lacking)
	}
	keys, err := k.copyKeys(in, ids)
	if err != nil {
		return err
	}
	q := question{Ask: askTake, To: a.Receiver, Copied: keys.Copied}
	if q.Secret, err = papers.Enclose(k.Suite, a.Receiver, sharePurpose, keys.Secret); err != nil {
		return err
	}
	k.Audit("keys_sent", slog.String("object", h.ID), slog.String("keys", lacking))
	if a, err = k.ask(ctx, h.Member, q); err != nil {
		return err
	}
	if lacking = listLacking(in, ids, a.Keys); lacking != "" {
		return waitFor("the keys %[2]s were destroyed only on node %[1]s", "密钥 %[2]s 仅在节点 %[1]s 上被销毁", h.ID, lacking)
	}
	return nil
}

// Answer responds to another node. It returns false for a question that is not of this package.
func (k *Keeper) Answer(request []byte) ([]byte, bool) {
	var q question
	if !bytes.HasPrefix(request, []byte(questionPrefix)) || json.Unmarshal(request, &q) != nil {
		return nil, false
	}
	a := answer{Node: k.Config.NodeID, IsModule: k.usesModule(), HasDevice: kit.HasDevice(k.Ring)}
	var err error
	switch {
	case q.Ask == askList:
		a.Match, a.Generated = k.matchDevice(q.Sample), k.readGenerated()
	case k.Ledger.InForce().Upkeep == nil || !k.MayWrite():
		err = bilingual.Errorf("it does not accept keys, because its upkeep is not active", "自动维护未启用，不接收密钥")
	case q.Ask == askReceiver:
		a.Receiver, err = k.nameReceiver()
	case q.Ask == askTake:
		err = k.takeKeys(&q)
	}
	if err == nil {
		a.Keys, err = k.listKeys()
	}
	if err != nil {
		a.Problem = err.Error()
	}
	text, err := json.Marshal(a)
	return text, err == nil
}

func (k *Keeper) nameReceiver() ([]byte, error) {
	key, err := k.Suite.Generate()
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	k.receivers = append(k.receivers[max(len(k.receivers)+1-receiversMax, 0):], key)
	k.mu.Unlock()
	return key.Public(), k.Ring.Reload() // nodes may share a folder
}

// takeReceiver returns a fresh key once, or nil.
func (k *Keeper) takeReceiver(public []byte) crypto.Private {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i, key := range k.receivers {
		if bytes.Equal(key.Public(), public) {
			k.receivers = slices.Delete(k.receivers, i, i+1)
			return key
		}
	}
	return nil
}

func (k *Keeper) takeKeys(q *question) error {
	key := k.takeReceiver(q.To)
	ring, copies := k.Ring.(kit.Copier)
	if key == nil || !copies {
		return bilingual.Errorf("it did not expect these keys", "未预期收到这些密钥")
	}
	secret, err := q.Secret.Open(k.Suite, key.Unwrap, sharePurpose)
	if err != nil {
		return err
	}
	defer clear(secret)
	_, err = ring.CopyIn(q.Copied, secret)
	return err
}

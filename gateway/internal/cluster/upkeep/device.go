package upkeep

// This file compares the members' cryptographic devices. What one device encrypts is useless on a device with another
// key-encryption key, and nothing else shows that difference while a region has only its old key files.

import (
	"cmp"
	"context"
	"errors"

	"gongji/crypto"
	"gongji/gateway/internal/cluster/kit"
	"gongji/internal/bilingual"
)

// sampler is a key module with a device.
type sampler interface {
	SampleDevice() ([]byte, error)
	MatchDevice(sample []byte) error
}

// The results of a comparison. There is none unless both nodes have a device that works.
const (
	deviceSame  = "same"
	deviceOther = "other"
)

func (k *Keeper) sampleDevice() []byte {
	if ring, ok := k.Ring.(sampler); ok && kit.HasDevice(k.Ring) {
		sample, _ := ring.SampleDevice() // The node reports an outage itself.
		return sample
	}
	return nil
}

func (k *Keeper) matchDevice(sample []byte) string {
	if ring, ok := k.Ring.(sampler); ok && len(sample) > 0 {
		if err := ring.MatchDevice(sample); err == nil {
			return deviceSame
		} else if errors.Is(err, crypto.ErrKey) {
			return deviceOther
		}
	}
	return ""
}

func waitForChangeover(node string) error {
	return waitFor("node %s does not use the cryptographic device yet: finish the changeover (docs/operations/device.md)",
		"节点 %s 尚未使用密码设备：请完成切换（docs/operations/device.zh-CN.md）", node)
}

// checkDevice returns nil if a member can decrypt what this node's device encrypts.
func (k *Keeper) checkDevice(h holder) error {
	switch {
	case h.Keys == nil:
		return h.explainAbsence()
	case !h.HasDevice:
		return waitForChangeover(h.ID)
	case h.Match == deviceSame:
		return nil
	case h.Match == deviceOther: // This is no wait, so the status shows it immediately.
		return bilingual.Errorf("the devices of the nodes %s and %s have different key-encryption keys: "+
			"restore the device's own backup on the wrong one, and restart its module",
			"节点 %s 与 %s 的密码设备的密钥加密密钥不同：请在有误的设备上恢复设备自身的备份，并重启其模块",
			k.Config.NodeID, h.ID)
	}
	return waitFor("the devices of the nodes %s and %s cannot be compared: see the logs of gateway-sdf",
		"无法比较节点 %s 与 %s 的密码设备：请查看 gateway-sdf 的日志", k.Config.NodeID, h.ID)
}

// compareVoters returns the members, the number of voters, and an error for each voter that lacks this node's device.
// A node without a device asks nobody.
func (k *Keeper) compareVoters(ctx context.Context) ([]holder, int, []error) {
	if !kit.HasDevice(k.Ring) {
		return nil, 0, nil
	}
	all, voters := k.survey(ctx), 0
	var failed []error
	for _, h := range all {
		if !h.Voter {
			continue
		}
		voters++
		if err := k.checkDevice(h); err != nil {
			failed = append(failed, err)
		}
	}
	return all, voters, failed
}

// AwaitDevices returns nil if every voter could use a key that this node generates. A region therefore gets no device
// key during a changeover, and its nodes can still return to their key files.
func (k *Keeper) AwaitDevices(ctx context.Context) error {
	_, _, failed := k.compareVoters(ctx)
	return cmp.Or(failed...)
}

// awaitMostDevices returns nil if most voters could open a kit from this node.
func (k *Keeper) awaitMostDevices(ctx context.Context) error {
	if _, voters, failed := k.compareVoters(ctx); 2*len(failed) >= voters {
		return cmp.Or(failed...)
	}
	return nil
}

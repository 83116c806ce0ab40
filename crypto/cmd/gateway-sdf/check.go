package main

// This file has the command check.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sdf"
)

type check struct{}

// Run prints the results of the checks that every start makes, and also tests the spares and the journal.
func (check) Run(m *module) error {
	m.printf("Device / 设备: %s\n\nOperations, compared with software / 各项运算（已与软件比对）:\n", m.device)
	for _, t := range m.timings {
		m.printTiming(t)
	}
	return m.withRing("check", func(ring *keyfile.Ring) error {
		report, err := ring.Check()
		if err != nil {
			return err
		}
		var notes []string
		for _, use := range m.device.PairUses() {
			note, failed := m.checkPairs(ring, use)
			if failed != nil {
				return failed
			}
			notes = append(notes, note)
		}
		m.printf("\nKey folder / 密钥目录: %s\n", m.settings.Keys)
		m.printKeys(report.Keys)
		m.printf("\n%s\n", strings.Join(notes, "\n"))
		if len(report.Problems) > 0 {
			return errors.New("the key folder has problems / 密钥目录存在问题: " + strings.Join(report.Problems, "; "))
		}
		if _, untested := m.device.MeasurePair(crypto.UseSign); errors.Is(untested, crypto.ErrNoKey) {
			m.printf("The PIN for signing is not tested until you adopt a key pair. / 登记密钥对后才能检测签名所用的 PIN。\n")
		}
		m.printf("The device has passed these checks. / 设备通过了以上检测。\n")
		return nil
	})
}

func (m *module) printTiming(t sdf.Timing) {
	m.printf("  ok  %-18s %7.2f ms\n", t.Operation, 1000*t.Median.Seconds())
}

// testSpares returns the indexes of the spares of a use, if they all work.
func (m *module) testSpares(ring *keyfile.Ring, use crypto.Use) ([]uint32, error) {
	spares, err := m.device.Spares(use, ring.HasUsed)
	indexes := make([]uint32, len(spares))
	for i, s := range spares {
		if err = m.device.TestSpare(s); err != nil {
			return nil, fmt.Errorf("%s: %w", s.File(), err)
		}
		indexes[i] = s.Index
	}
	return indexes, err
}

// checkPairs tests the key pairs of a use, and returns a line about its spares.
func (m *module) checkPairs(ring *keyfile.Ring, use crypto.Use) (string, error) {
	indexes, err := m.testSpares(ring, use)
	if err != nil {
		return "", err
	}
	switch timing, failed := m.device.MeasurePair(use); {
	case errors.Is(failed, crypto.ErrNoKey):
		m.printf("  --  SM2 %-14s not tested until you adopt a key pair / 登记密钥对后才能检测\n", use)
	case failed != nil:
		return "", failed
	default:
		m.printTiming(timing)
	}
	if len(indexes) == 0 {
		return fmt.Sprintf("The next renewal needs a spare key pair / 下次换钥需要备用密钥对: "+
			"gateway-sdf adopt --use %s --index N", use), nil
	}
	return fmt.Sprintf("Indexes of the spare key pairs / 备用密钥对的索引: %s %v", use, indexes), nil
}

func (m *module) printKeys(all []keyfile.Info) {
	for place, heading := range slices.Backward([]string{
		keyfile.PlaceFile:      "Keys in software, not protected by the device / 在软件中且未受设备保护的密钥",
		keyfile.PlaceProtected: "Keys in software, with files encrypted by the device / 在软件中、文件由设备加密的密钥",
		keyfile.PlaceDevice:    "Keys in the device / 在设备中的密钥",
	}) {
		keys := slices.DeleteFunc(slices.Clone(all), func(k keyfile.Info) bool { return int(k.Place) != place })
		m.printf("\n%s: %d\n", heading, len(keys))
		for _, k := range keys {
			if k.Current {
				k.ID += " (newest / 最新)"
			}
			m.printf("  %s\n", k.ID)
		}
	}
}

package topology

// This file makes the folder for `testnet bench --peers`: one real region, and many peers that have keys but no nodes.

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"gongji/federation"
	"gongji/federation/root"
)

// WideRegion is the region that has nodes in a Wide federation.
const WideRegion = "110000"

// WidePeersMax is the number of peers that fills a directory.
const WidePeersMax = 511

// wideProvinces are the provinces of the peers. None of the testnet's other regions is in one of them.
var wideProvinces = []int{
	13, 14, 15, 21, 22, 23, 32, 33, 34, 36, 37, 41, 42, 43, 45, 46, 51, 52, 53, 61, 62, 63, 64, 65,
}

// Wide describes a federation in which WideRegion has an open pair with each of many peers.
type Wide struct {
	Peers    int
	Families int // beneficiaries in WideRegion, each with a payer at one peer; at most 1,000
}

// PeerCode returns the code of a peer, counted from 0.
func (Wide) PeerCode(i int) string {
	return fmt.Sprintf("%d%02d00", wideProvinces[i%len(wideProvinces)], 1+i/len(wideProvinces))
}

// Pairs returns the families, which are spread evenly over the peers. A payer has only a region.
func (w Wide) Pairs() []Pair {
	pairs := make([]Pair, w.Families)
	for i := range pairs {
		pairs[i] = Pair{Payer: Person{Region: w.PeerCode(i % w.Peers)}, Visit: WideRegion, Beneficiary: Person{
			IDNumber: IdentityNumber("110111", "19600101", i), Name: surnames[i%len(surnames)] + givenNames[0],
			Region: WideRegion, Scheme: Resident, Status: StatusNormal, Balance: "0.00", YearOpening: "0.00",
		}}
	}
	return pairs
}

// Make makes the federation in an empty or missing folder. It makes a regular one first, and then replaces its
// directory.
func (w Wide) Make(dir string, plan Plan, now time.Time) error {
	var people []Person
	for _, pair := range w.Pairs() {
		people = append(people, pair.Beneficiary)
	}
	if err := Make(dir, plan, now, people...); err != nil {
		return err
	}
	l := Layout{dir}
	err := errors.Join(os.RemoveAll(filepath.Join(l.Region(WideRegion), keysName)),
		os.Remove(filepath.Join(l.Region(WideRegion), kekName))) // the authority that certified them no longer exists
	if err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	data, err := w.admitMembers(l, now)
	if err != nil {
		return err
	}
	ring, err := RootRing(l)
	if err != nil {
		return err
	}
	_, err = signDirectory(l, ring, data)
	return errors.Join(err, ring.Close())
}

// admitMembers makes the certified keys of all members, and returns the first directory. It names no clearing center,
// because the peers respond to no queries.
func (w Wide) admitMembers(l Layout, now time.Time) (federation.DirectoryData, error) {
	data := root.Begin(now.Add(-validBefore), now.Add(validFor))
	a, err := newCertifier(now.Add(-validBefore), now)
	if err != nil {
		return data, err
	}
	root.Trust(&data, [][]byte{a.root, a.issuer.Certificate().Raw}, [][]byte{a.list})
	codes := []string{WideRegion}
	for i := range w.Peers {
		codes = append(codes, w.PeerCode(i))
	}
	for _, code := range codes {
		m := federation.Member{
			Code: federation.Region(code), Name: "示例" + code, State: federation.MemberOpen, Protocol: federation.ProtocolInbox,
		}
		if m.Keys, err = a.makeRegionKeys(l.Region(code), code, now); err == nil {
			err = addMember(&data, m)
		}
		if err != nil {
			return data, err
		}
	}
	return data, nil
}

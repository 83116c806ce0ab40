package topology

// This file has the fourth, hostile member: its keys, its admission and its expulsion.

import (
	"errors"
	"fmt"
	"os"
	"time"

	"gongji/federation"
	"gongji/federation/root"
)

// FourthRegion is the code of a fourth member. Its keys and certificates are made with the folder, since the
// certificate authority exists only then. It has no nodes and no people, and is not in the first directory. Admit adds
// it, for `testnet chaos --hostile`.
const FourthRegion = "440100"

// makeFourth makes the member's keys, and writes its entry for the directory into a file.
func (m *folderMaker) makeFourth(a *certifier) error {
	keys, err := a.makeRegionKeys(m.layout.Region(FourthRegion), FourthRegion, m.now)
	if err != nil {
		return err
	}
	return writeJSON(m.layout.fourthMemberFile(), federation.Member{
		Code: FourthRegion, Name: "广州", Aliases: []string{"Guangzhou"}, State: federation.MemberOpen,
		Keys: keys,
	})
}

// Admit makes the next version of the directory, with the fourth member and with all its pairs open. The office signs
// it, and it replaces the file. ErrOther: the folder has no fourth member, or the member is in the directory already.
func Admit(l Layout, hash federation.Hash, now time.Time) (*federation.Directory, error) {
	var member federation.Member
	if err := readJSON(l.fourthMemberFile(), &member); err != nil {
		return nil, fmt.Errorf("%w: it has no fourth member; start a new testnet (%w)", ErrOther, err)
	}
	return publishNext(l, hash, now, func(data *federation.DirectoryData) error {
		for _, m := range data.Members {
			if m.Code == FourthRegion {
				return fmt.Errorf("%w: its fourth member has already been admitted once; start a new testnet", ErrOther)
			}
		}
		member.Protocol = federation.ProtocolInbox
		return addMember(data, member)
	})
}

// Expel makes the next version of the directory, in which every key of the fourth member is revoked.
func Expel(l Layout, hash federation.Hash, now time.Time) (*federation.Directory, error) {
	return publishNext(l, hash, now, func(data *federation.DirectoryData) error {
		return root.Revoke(data, FourthRegion,
			"")
	})
}

// publishNext makes and signs the next version of the directory, and replaces the file.
func publishNext(
	l Layout, hash federation.Hash, now time.Time, change func(*federation.DirectoryData) error,
) (*federation.Directory, error) {
	d, err := ReadDirectory(l, hash)
	if err == nil {
		err = publishAfter(l, d, now, change)
	}
	if err != nil {
		return nil, err
	}
	return ReadDirectory(l, hash)
}

func publishAfter(
	l Layout, d *federation.Directory, now time.Time, change func(*federation.DirectoryData) error,
) error {
	data := root.Next(d, now, time.Time{})
	if err := change(&data); err != nil {
		return err
	}
	ring, err := RootRing(l)
	if err != nil {
		return err
	}
	_, err = signDirectory(l, ring, data)
	return errors.Join(err, ring.Close())
}

// ReadDirectory reads the federation's directory from a data folder.
func ReadDirectory(l Layout, hash federation.Hash) (*federation.Directory, error) {
	signed, err := os.ReadFile(l.Directory())
	if err != nil {
		return nil, fmt.Errorf("topology: %w", err)
	}
	return federation.LoadDirectory(hash, signed)
}

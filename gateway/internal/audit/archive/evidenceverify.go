package archive

// This file verifies a folder of archives of evidence without the gateway that wrote them.

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

// EvidenceReport is what a good folder has.
type EvidenceReport struct {
	Region      string
	First, Last uint64
	Records     uint64
	Signatures  uint64 // of parcels and receipts, checked; 0 without directories
	Seals       uint64
	Requests    uint64 // of platforms, whose signatures were checked under the keys beside them
	Unsealed    bool   // the newest has no seal yet
	Previous    string // the digest that the first archive continues
	Digest      string
	Doubts      []evidence.Line // keys that signed and were revoked afterwards, once each
	Extra       []string        // names in the folder that are neither archive, seal nor index
}

// EvidenceVerifier checks a folder of archives by itself. Without Directories it checks the digests, and no signature
// of a region.
type EvidenceVerifier struct {
	Sealer      federation.Sealer
	Directories *evidence.Directories
	Checkpoint  *Seal // one that was kept elsewhere: the folder must reach it; nil: none
}

// evidenceCheck is one run of Verify.
type evidenceCheck struct {
	*EvidenceVerifier

	out    EvidenceReport
	last   hashSum
	links  map[string]linkPoint // of received messages
	sent   map[string]linkPoint // of sent ones
	chains map[string]hashSum   // chains of the sent messages of this file, by link and number
	doubts map[string]bool      // keys that are in out.Doubts
}

// linkPoint is how far a link was followed.
type linkPoint struct {
	number uint64
	chain  hashSum
}

// Verify checks every file of the folder in order: digests, links between files, seals, and with directories every
// signature, leaf and chain. Error: ErrArchive, which names the first file and line that is not good.
func (v *EvidenceVerifier) Verify(root *os.Root) (*EvidenceReport, error) {
	numbers, sealed, extra, err := listArchives(root)
	if err != nil {
		return nil, err
	}
	x := &evidenceCheck{
		EvidenceVerifier: v, links: map[string]linkPoint{}, sent: map[string]linkPoint{}, doubts: map[string]bool{},
	}
	x.out.Extra = extra
	for i, no := range numbers {
		if i > 0 && no != numbers[i-1]+1 {
			return nil, invalidf("%s is missing", EvidenceName(numbers[i-1]+1))
		}
		if err := x.checkFile(root, no, i == 0); err != nil {
			return nil, fmt.Errorf("%s: %w", EvidenceName(no), err)
		}
		newest := i == len(numbers)-1
		if !slices.Contains(sealed, no) {
			if !newest {
				return nil, invalidf("%s is missing", SealName(no))
			}
			x.out.Unsealed = true
			continue
		}
		if err := x.checkSeal(root, no); err != nil {
			return nil, fmt.Errorf("%s: %w", SealName(no), err)
		}
	}
	for _, no := range sealed {
		if !slices.Contains(numbers, no) {
			return nil, invalidf("%s is missing, but its seal file exists", EvidenceName(no))
		}
	}
	x.out.First, x.out.Last, x.out.Digest = numbers[0], numbers[len(numbers)-1], hex.EncodeToString(x.last[:])
	if c := v.Checkpoint; c != nil && c.No > x.out.Last {
		return nil, invalidf("the folder ends with %s, but the checkpoint is for archive %d: the latest archives "+
			"are missing", EvidenceName(x.out.Last), c.No)
	}
	return &x.out, nil
}

// listArchives are the numbers of the archives and of the seals, in order, and what else stands there.
//
//nolint:revive // what a folder has are these three
func listArchives(root *os.Root) ([]uint64, []uint64, []string, error) {
	entries, err := fs.ReadDir(root.FS(), ".")
	if err != nil {
		return nil, nil, nil, err
	}
	var numbers, sealed []uint64
	var extra []string
	for _, e := range entries {
		name := e.Name()
		text, _, _ := strings.Cut(name, ".")
		no, _ := strconv.ParseUint(text, 10, 64) // a text that is no number makes no name
		switch {
		case name == EvidenceName(no):
			numbers = append(numbers, no)
		case name == SealName(no):
			sealed = append(sealed, no)
		case strings.HasSuffix(name, evidenceSuffix), strings.HasSuffix(name, sealSuffix):
			return nil, nil, nil, invalidf("%s is not a valid archive name", name)
		case name != summaryName(no) && !strings.HasSuffix(name, indexSuffix) && !strings.HasSuffix(name, partSuffix):
			extra = append(extra, name)
		}
	}
	slices.Sort(numbers)
	slices.Sort(sealed)
	if len(numbers) == 0 {
		return nil, nil, nil, bilingual.Errorf(
			"%w: the folder contains no archives: check the path. A payments folder is empty for the first 401 days",
			"文件夹中没有归档：请核对路径。支付归档文件夹在最初 401 天内为空", ErrArchive)
	}
	return numbers, sealed, extra, nil
}

func (x *evidenceCheck) checkFile(root *os.Root, no uint64, first bool) error {
	f, err := root.Open(EvidenceName(no))
	if err != nil {
		return err
	}
	x.chains = map[string]hashSum{}
	digest, entries, err := readLines(f, x.Sealer.Hash, func(l *evidenceLine) error { return x.checkLine(l, no, first) })
	err = errors.Join(err, f.Close())
	if err != nil {
		return err
	}
	x.last = digest
	x.out.Records += entries
	if c := x.Checkpoint; c != nil && c.No == no && c.Digest != hex.EncodeToString(digest[:]) {
		return invalidf("the file does not match the checkpoint's digest")
	}
	return nil
}

func (x *evidenceCheck) checkLine(l *evidenceLine, no uint64, first bool) error {
	switch l.Kind {
	case lineHead:
		if l.Format != evidenceFormat || l.No != no || (!first && l.Region != x.out.Region) {
			return invalidf("the header unexpectedly identifies it as archive %d of region %s, format %s",
				l.No, l.Region, l.Format)
		}
		if !first && l.Previous != hex.EncodeToString(x.last[:]) {
			return invalidf("the file does not continue the hash chain of the previous file")
		}
		if x.out.Region = l.Region; first {
			x.out.Previous = l.Previous
		}
		return nil
	case lineReceived:
		return x.checkReceived(l)
	case lineSent:
		return x.checkSent(l)
	case lineReceipt:
		return x.checkReceipt(l)
	case lineRequest:
		return x.checkRequest(l)
	}
	return invalidf("unknown line kind %q", l.Kind)
}

// checkChain checks a message's chain against the message before it on the link, if that is known.
func (x *evidenceCheck) checkChain(
	links map[string]linkPoint, link string, number uint64, chain, content hashSum,
) error {
	if before, ok := links[link]; ok && before.number+1 == number || number == 1 {
		if federation.Chain(x.Sealer.Hash, before.chain, number, content) != chain {
			return invalidf("message %d of %s does not match the hash chain", number, link)
		}
	}
	links[link] = linkPoint{number, chain}
	return nil
}

func linkName(l *evidenceLine) string { return fmt.Sprintf("%s, epoch %d", l.Peer, l.Epoch) }

func (x *evidenceCheck) checkReceived(l *evidenceLine) error {
	if len(l.Leaves)%federation.HashSize != 0 || len(l.Messages) == 0 {
		return invalidf("a parcel has no Merkle leaves")
	}
	h, err := x.checkHeader(l)
	if err != nil {
		return err
	}
	e, err := l.receivedParcel()
	if err != nil {
		return err
	}
	leaves := evidence.Leaves(&e.Parcel)
	if federation.Root(x.Sealer.Hash, leaves) != h.Root || int(h.Count) != len(leaves) || h.Epoch != l.Epoch {
		return invalidf("the Merkle leaves do not match the signed header")
	}
	for i := range e.Parcel.Messages {
		m := &e.Parcel.Messages[i]
		if !slices.Contains(leaves, evidence.Leaf(x.Sealer.Hash, m)) {
			return invalidf("message %d was not signed", m.Number)
		}
		content := federation.ContentDigest(x.Sealer.Hash, m.Body, m.PersonsDigest)
		if err := x.checkChain(x.links, linkName(l), m.Number, m.Chain, content); err != nil {
			return err
		}
	}
	return nil
}

// checkHeader checks the signed header of a line: its form and sender always, its signature if there are directories.
func (x *evidenceCheck) checkHeader(l *evidenceLine) (federation.Header, error) {
	h, err := federation.DecodeHeader(l.Header)
	if err != nil {
		return h, fmt.Errorf("%w: %w", ErrArchive, err)
	}
	if h.From != l.Peer || string(h.To) != x.out.Region {
		return h, invalidf("a header from %s to %s is stored under peer %s", h.From, h.To, l.Peer)
	}
	if x.Directories == nil {
		return h, nil
	}
	dir, err := x.Directories.At(h.Time)
	if err != nil {
		return h, err
	}
	if _, err := federation.VerifyHeader(dir, x.Sealer, l.Header, l.Signature); err != nil {
		return h, fmt.Errorf("%w: %w", ErrArchive, err)
	}
	x.out.Signatures++
	x.noteRevokedKey(h.From, h.SignKey, h.Time)
	return h, nil
}

func (x *evidenceCheck) checkSent(l *evidenceLine) error {
	m, err := l.sentMessage()
	if err != nil {
		return err
	}
	x.chains[fmt.Sprint(linkName(l), l.Number)] = m.Chain
	return x.checkChain(x.sent, linkName(l), l.Number, m.Chain, evidence.ContentDigest(x.Sealer.Hash, m))
}

// checkRequest checks a platform's request: its number, and its signature under the key that stands beside it.
func (x *evidenceCheck) checkRequest(l *evidenceLine) error {
	before, known := x.links[linkName(l)]
	if l.Asked == nil || string(l.Peer) != x.out.Region || l.Epoch != 1 || known && l.Number != before.number+1 {
		return invalidf("platform request %d is out of order", l.Number)
	}
	x.links[linkName(l)] = linkPoint{number: l.Number}
	if err := l.Asked.CheckSignature(x.Sealer); err != nil {
		return fmt.Errorf("%w: %w", ErrArchive, err)
	}
	x.out.Requests++
	return nil
}

// checkReceipt checks that what the peer signed for is what was sent.
func (x *evidenceCheck) checkReceipt(l *evidenceLine) error {
	if len(l.Header) == 0 {
		return nil // it is the header of a received parcel, which stands in this file and is checked there
	}
	h, err := x.checkHeader(l)
	if err != nil {
		return err
	}
	chain, ok := x.chains[fmt.Sprint(linkName(l), l.Number)]
	if ok && !l.Forked && (h.Ack.Epoch != l.Epoch || h.Ack.Number != l.Number || h.Ack.Chain != chain) {
		return invalidf("the receipt is for different messages")
	}
	return nil
}

func (x *evidenceCheck) checkSeal(root *os.Root, no uint64) error {
	data, err := textfile.Read(filepath.Join(root.Name(), SealName(no)), textfile.SmallMax)
	if err != nil {
		return err
	}
	s, err := DecodeSeal(data)
	if err != nil {
		return err
	}
	if s.No != no || s.Region != x.out.Region || s.Digest != hex.EncodeToString(x.last[:]) {
		return invalidf("the seal belongs to another file")
	}
	x.out.Seals++
	if x.Directories == nil {
		return nil
	}
	x.noteRevokedKey(federation.Region(s.Region), s.KeyID, s.Time)
	return CheckSeal(x.Sealer, x.Directories, s)
}

// noteRevokedKey notes a key that was revoked after it signed, once.
func (x *evidenceCheck) noteRevokedKey(r federation.Region, key string, signed time.Time) {
	l, revoked := x.Directories.Revocation(r, key, signed)
	if name := string(r) + " " + key; revoked && !x.doubts[name] {
		x.doubts[name] = true
		x.out.Doubts = append(x.out.Doubts, l)
	}
}

// CheckSeal checks the signature of a seal.
func CheckSeal(s federation.Sealer, dirs *evidence.Directories, seal *Seal) error {
	raw, err := hex.DecodeString(seal.Digest)
	if err != nil || len(raw) != federation.HashSize {
		return invalidf("the seal's digest is malformed")
	}
	message := sealMessage(federation.Region(seal.Region), seal.No, seal.Entries, hashSum(raw), seal.Time)
	return checkSignature(s, dirs, seal, message)
}

func checkSignature(s federation.Sealer, dirs *evidence.Directories, seal *Seal, message []byte) error {
	dir, err := dirs.At(seal.Time)
	if err != nil {
		return err
	}
	region := federation.Region(seal.Region)
	key, ok := dir.Key(region, seal.KeyID)
	if !ok || key.Use != federation.UseSign || key.Revoked || !key.ValidAt(seal.Time) {
		return invalidf("the seal is signed with key %q, which was not valid at that time", seal.KeyID)
	}
	if s.Verify(key.Public, message, seal.Signature) != nil {
		return invalidf("the seal's signature is invalid")
	}
	return nil
}

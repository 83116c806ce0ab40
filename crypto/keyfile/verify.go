package keyfile

// This file tries every key of a ring, and compares the folder with the journal.

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"gongji/crypto"
)

// Info is what may be known of a key.
type Info struct {
	ID      string
	Use     crypto.Use
	Created time.Time
	Current bool          // the newest of its use
	Public  crypto.Public // of UseSign and UseDecrypt
	Place   Place
}

// Infos lists the keys, by use and newest first.
func (r *Ring) Infos() []Info {
	t := r.table.Load()
	var out []Info
	for _, u := range useTable[1:] {
		for _, id := range r.idsOf(u.use) {
			k, err := r.findKey(id, u.use)
			if err != nil {
				continue // it went meanwhile
			}
			i := Info{ID: id, Use: u.use, Created: k.created, Current: t.current[u.use] == k}
			i.Public, i.Place = slices.Clone(k.public), k.place
			out = append(out, i)
		}
	}
	return out
}

// Report is what Verify found.
type Report struct {
	Keys      []Info
	Destroyed []string // ids, in ascending order
	Journal   []Entry
	Problems  []string // each is a sentence; none if all is well
}

// Head is the digest of the journal's last line: who keeps it elsewhere finds a journal that was
// written anew. Empty for an empty journal.
func (r Report) Head() string {
	if len(r.Journal) == 0 {
		return ""
	}
	return r.Journal[len(r.Journal)-1].Hash
}

// Verify opens every key of the ring in the folder dir, works with each, checks the journal's chain, and compares the
// journal with the folder. It returns an error only if the ring does not open or the journal cannot be read; what it
// found is in the report.
func Verify(dir string, kek *KEK, suite crypto.Suite) (Report, error) {
	if _, err := os.Stat(dir); err != nil {
		return Report{}, wrapError(err) // Open would make it
	}
	ring, err := Open(dir, kek, suite)
	if err != nil {
		return Report{}, err
	}
	report, err := ring.Check()
	return report, errors.Join(err, ring.Close())
}

// Check is Verify for an open ring. Without the device, it checks only the files of device keys.
func (r *Ring) Check() (Report, error) {
	t := r.table.Load()
	report := Report{Keys: r.Infos(), Destroyed: slices.Sorted(maps.Keys(t.destroyed))}
	for _, i := range report.Keys {
		if err := r.tryKey(i); err != nil && !errors.Is(err, ErrNoDevice) {
			report.Problems = append(report.Problems, fmt.Sprintf("%s does not work: %v", i.ID, err))
		}
	}
	if r.dir == nil {
		return report, nil
	}
	raw, err := readPrivate(r.dir.root, journalName, journalMax)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return report, err
	}
	report.Journal, err = readJournal(r.suite, raw)
	if err != nil {
		report.Problems = append(report.Problems, err.Error())
	}
	report.Problems = append(report.Problems, compareJournal(report.Journal, t)...)
	return report, nil
}

// tryKey uses a key once.
func (r *Ring) tryKey(i Info) error {
	message := []byte("gongji key check v1")
	switch i.Use {
	case crypto.UseSign:
		return r.trySign(i, message)
	case crypto.UseDecrypt:
		return r.tryUnwrap(i, message)
	case crypto.UseToken, crypto.UseEvidence:
		_, err := r.MAC(i.ID, message)
		return err
	case crypto.UseData:
		sealed, err := r.Seal(i.ID, message, nil)
		if err != nil {
			return err
		}
		_, err = r.Open(i.ID, sealed, nil)
		return err
	}
	return ErrUse
}

func (r *Ring) trySign(i Info, message []byte) error {
	verifier, err := r.suite.Verifier(i.Public)
	if err != nil {
		return err
	}
	sig, err := r.Sign(i.ID, message)
	if err != nil {
		return err
	}
	return verifier.Verify(message, sig)
}

func (r *Ring) tryUnwrap(i Info, message []byte) error {
	wrapper, err := r.suite.Wrapper(i.Public)
	if err != nil {
		return err
	}
	wrapped, err := wrapper.Wrap(message)
	if err != nil {
		return err
	}
	_, err = r.Unwrap(i.ID, wrapped)
	return err
}

// keyHistory is what the journal says of one key.
type keyHistory struct{ added, destroyed, uncertain bool }

// compareJournal compares the journal with the folder: every key there was added by an act of the journal, and none is
// missing without one. An act without a written outcome may have been done or not.
func compareJournal(entries []Entry, t *table) []string {
	known := make(map[string]keyHistory)
	for i, e := range entries {
		open := e.Phase == PhaseLost || (e.Phase == PhaseBegun && i == len(entries)-1)
		if e.Key == "" || (e.Phase != PhaseDone && !open) {
			continue
		}
		h := known[e.Key]
		switch e.Act {
		case ActGenerate, ActImport, ActRestore:
			h.added, h.uncertain = true, open
		case ActDestroy:
			h.destroyed, h.uncertain = true, open
		case ActExport, ActBackup, ActRewrap:
			continue
		}
		known[e.Key] = h
	}
	return listMismatches(known, t)
}

func listMismatches(known map[string]keyHistory, t *table) []string {
	var out []string
	for _, id := range slices.Sorted(maps.Keys(t.keys)) {
		switch h := known[id]; {
		case !h.added:
			out = append(out, id+" is in the key directory, but the journal does not record its creation")
		case h.destroyed && !h.uncertain:
			out = append(out, id+" is in the key directory, but the journal records that it was destroyed")
		}
	}
	for _, id := range slices.Sorted(maps.Keys(t.destroyed)) {
		if !known[id].destroyed {
			out = append(out, id+" was destroyed, but the journal does not record who ordered it")
		}
	}
	for _, id := range slices.Sorted(maps.Keys(known)) {
		_, here := t.keys[id]
		_, gone := t.destroyed[id]
		switch h := known[id]; {
		case h.uncertain || here || gone:
		case h.destroyed:
			out = append(out, id+" was destroyed, but its destruction marker is missing")
		case h.added:
			out = append(out, id+" is missing from the key directory, but nobody ordered its destruction")
		}
	}
	return out
}

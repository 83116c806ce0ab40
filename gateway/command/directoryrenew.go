package command

// This file renews the validity of the directory.

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"gongji/federation"
)

type dirRenew struct {
	draftFile

	Days int `default:"180" help:"Days from now until the directory expires."`
}

// Run moves the expiry.
func (c *dirRenew) Run(p *Program) error {
	expires, err := p.daysFromNow(c.Days, 10*yearDays)
	if err != nil {
		return err
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		d.Issued, d.Expires = p.now().UTC().Truncate(time.Second), expires.UTC().Truncate(time.Second)
		return nil
	})
}

// renewIfNew renews the validity of a draft that has no file yet. Later changes keep the draft's expiry.
func (f *draftFile) renewIfNew(d *federation.DirectoryData) error {
	if _, err := os.Stat(f.Draft); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	previous, err := readDirectory(f.Previous)
	if err == nil {
		d.Expires = d.Issued.Add(previous.Validity())
	}
	return err
}

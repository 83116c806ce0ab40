package authority

// This file renews the validity of the directory.

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"gongji/federation"
	"gongji/gateway/command/internal/cli"
)

type dirRenew struct {
	draftFile

	Days int `default:"180" help:"Days from now until the directory expires."`
}

// Run moves the expiry.
func (c *dirRenew) Run(p *cli.Program) error {
	expires, err := p.DaysFromNow(c.Days, 10*cli.YearDays)
	if err != nil {
		return err
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		d.Issued, d.Expires = p.Now().UTC().Truncate(time.Second), expires.UTC().Truncate(time.Second)
		return nil
	})
}

// renewIfNew renews the validity of a draft that has no file yet. Later changes keep the draft's expiry.
func (f *draftFile) renewIfNew(d *federation.DirectoryData) error {
	if _, err := os.Stat(f.Draft); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	previous, err := cli.ReadDirectory(f.Previous)
	if err == nil {
		d.Expires = d.Issued.Add(previous.Validity())
	}
	return err
}

package topology

// This file has the clock of a testnet, which `testnet advance` moves ahead of the machine's clock.

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/usage"
)

// AheadMax is how far a testnet's clock can be ahead of the machine's. It is longer than every retention period.
const AheadMax = 50 * 365 * 24 * time.Hour

// Clock is a testnet's clock. The zero value is the machine's clock.
type Clock struct{ Ahead time.Duration }

// Now returns the testnet's time.
func (c Clock) Now() time.Time { return time.Now().Add(c.Ahead) }

// Today returns the testnet's date in Beijing time, as YYYY-MM-DD.
func (c Clock) Today() string { return c.Now().In(Beijing()).Format(time.DateOnly) }

// ClockFile has the number of seconds by which the testnet is ahead. It does not exist before the first advance.
func (l Layout) ClockFile() string { return filepath.Join(l.Dir, "clock") }

// ReadClock reads the clock of a data folder.
func ReadClock(dir string) (Clock, error) {
	path := Layout{dir}.ClockFile()
	raw, err := os.ReadFile(filepath.Clean(path))
	if errors.Is(err, fs.ErrNotExist) {
		return Clock{}, nil
	}
	if err != nil {
		return Clock{}, err
	}
	ahead, err := time.ParseDuration(strings.TrimSpace(string(raw)) + "s")
	if err != nil || ahead < 0 || ahead > AheadMax {
		return Clock{}, usage.Errorf("topology: %s is corrupted; start the testnet with a new --data folder", path)
	}
	return Clock{ahead}, nil
}

// Write stores the clock in a data folder, in whole seconds.
func (c Clock) Write(dir string) error {
	return WriteFile(Layout{dir}.ClockFile(), []byte(strconv.FormatInt(int64(c.Ahead/time.Second), 10)+"\n"))
}

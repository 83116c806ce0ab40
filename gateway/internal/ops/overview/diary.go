package overview

// This file keeps what a node remembers of itself over a restart: how it ended, and how its disk fills.

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/version"
)

const (
	diaryName   = "diary.json" // in data_dir; nothing else depends on it
	diaryMax    = 64 << 10
	writeWithin = 2 * time.Second // a disk that hangs must not keep the process from ending
	day         = 24 * time.Hour
	week        = 7 * day
	measureMin  = 6 * time.Hour // over less, one snapshot would look like a trend
	daysMax     = 366
)

// Diary is about one run of a node, and a week of its disk.
type Diary struct {
	Version string      `json:"version"`
	Started time.Time   `json:"started"`
	Cause   admin.Words `json:"cause"` // of the start
	Ended   bool        `json:"ended"`
	Error   string      `json:"error"` // that ended it
	Disk    []diskMark  `json:"disk"`
}

type diskMark struct {
	At   time.Time `json:"at"`
	Free uint64    `json:"free"`
}

// BeginRun turns the diary of the last run into that of the next.
func (d *Diary) BeginRun(now time.Time, program string) {
	cause := say("after a planned stop", "正常停止后启动")
	switch {
	case d.Started.IsZero():
		cause = say("no earlier run is recorded", "无更早的运行记录")
	case !d.Ended:
		cause = say("after a kill, a crash or a power failure", "上次未正常停止：被强制结束、崩溃或断电")
	case d.Error != "":
		cause = say("after an error: "+d.Error, "上次因错误停止："+d.Error)
	case d.Version != program:
		cause = say("after a version change from "+d.Version, "更换版本，原为 "+d.Version)
	}
	*d = Diary{Version: program, Started: now, Cause: cause, Disk: d.Disk}
}

// MarkDisk notes the free bytes once an hour, and says whether it did.
func (d *Diary) MarkDisk(now time.Time, free uint64) bool {
	d.Disk = slices.DeleteFunc(d.Disk, func(m diskMark) bool { return m.At.After(now) || now.Sub(m.At) > week })
	if n := len(d.Disk); free == 0 || n > 0 && now.Sub(d.Disk[n-1].At) < time.Hour {
		return false
	}
	d.Disk = append(d.Disk, diskMark{now, free})
	return true
}

// EstimateDays returns how long the disk lasts at the pace since it was emptiest, so that room which was made does not
// hide the growth after it. It is nil in the first hours.
func (d *Diary) EstimateDays(now time.Time, free uint64) *int {
	var from diskMark
	for _, m := range d.Disk {
		if now.Sub(m.At) >= measureMin && m.Free > from.Free {
			from = m
		}
	}
	if from.At.IsZero() {
		return nil
	}
	if from.Free <= free {
		return new(daysMax)
	}
	hours := free * uint64(now.Sub(from.At)/time.Hour) / (from.Free - free)
	return new(int(min(hours/24, daysMax)))
}

func (w *Watch) keepDiary(ctx context.Context, started time.Time) {
	w.mu.Lock()
	d := w.diary
	w.mu.Unlock()
	first := d.Started.IsZero()
	if first {
		if w.Log.Status().State == "stopped" { // until the log runs, the folder may be another process's
			return
		}
		data, err := textfile.Read(filepath.Join(w.Config.DataDir, diaryName), diaryMax)
		if err != nil || json.Unmarshal(data, &d) != nil {
			d = Diary{}
		}
		d.BeginRun(started, version.String())
		w.loadRejections()
	}
	d.Disk = slices.Clone(d.Disk)
	if d.MarkDisk(w.Now(), w.Signs().DiskFree) || first {
		w.writeDiary(ctx, d)
	}
}

// RecordEnd notes, after Run, why the node has stopped; nil if it was told to.
func (w *Watch) RecordEnd(ctx context.Context, cause error) {
	w.mu.Lock()
	d := w.diary
	w.mu.Unlock()
	if d.Started.IsZero() {
		return
	}
	if d.Ended = true; cause != nil {
		d.Error = fmt.Sprintf("%.300s", cause)
	}
	w.saveRejections(ctx)
	w.writeDiary(ctx, d)
}

// writeFile replaces a file in data_dir with a JSON document.
func (w *Watch) writeFile(name string, document any) error {
	done, path := make(chan error, 1), filepath.Join(w.Config.DataDir, name)
	go func() {
		data, err := json.Marshal(document)
		if err == nil {
			err = os.WriteFile(path+".new", data, 0o600)
		}
		if err == nil {
			err = os.Rename(path+".new", path)
		}
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(writeWithin):
		return os.ErrDeadlineExceeded
	}
}

func (w *Watch) writeDiary(ctx context.Context, d Diary) {
	if err := w.writeFile(diaryName, d); err != nil {
		w.Logger.WarnContext(ctx, "failed to write the node's record of starts and problems",
			slog.String("error", err.Error()))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.diary = d
}

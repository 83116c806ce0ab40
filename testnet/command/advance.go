package command

// This file has both sides of `testnet advance`. The command sends its request to the running testnet's demo server.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"sync"
	"time"

	"gongji/gateway/usage"
	"gongji/testnet/demo"
	"gongji/testnet/narrate"
	"gongji/testnet/poll"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// progressEvery is how often a long advance prints the date that it has reached.
const progressEvery = 5 * time.Second

var errNoTestnet = usage.Errorf("no testnet is ready in this folder; start one without --once, or check --data")

// advanceCommand is the command that moves the clock.
type advanceCommand struct {
	// Unlike dataFolder, this flag accepts a sandbox.
	Data string `help:"Data folder of the running federation." type:"path" default:".testnet" placeholder:"DIR"`

	Days     *int   `help:"Number of days to move forward." placeholder:"N"`
	To       string `help:"Date to move to, in Beijing time." placeholder:"YYYY-MM-DD"`
	NoUpkeep bool   `help:"Do not renew the directory and certificates, and do not pay clearing transfers."`
}

// Run prints the new date. Unfinished work is an error, unless it can be the result of --no-upkeep.
func (a *advanceCommand) Run(ctx context.Context, s outputStreams) error {
	request := demo.AdvanceRequest{Days: a.Days, To: a.To, NoUpkeep: a.NoUpkeep, Data: a.Data}
	if _, err := countDays(request, topology.Clock{}); err != nil {
		return usage.Errorf("%w: %w", ErrUsage, err)
	}
	session, err := topology.ReadSession(a.Data)
	if err != nil {
		return err
	}
	waiting, done := context.WithCancel(ctx)
	var progress sync.WaitGroup
	progress.Go(func() { a.printDates(waiting, s.err) })
	result, err := sendAdvance(ctx, session.Demo, request)
	done()
	progress.Wait()
	switch {
	case err != nil && ctx.Err() != nil:
		return usage.Errorf("interrupted; the testnet stays at the date in session.json")
	case err != nil:
		return usage.Errorf("%w (%w)", errNoTestnet, err)
	case result.Moved:
		err = narrate.Line(s.out, "Today is %s.", result.Today)
	}
	detail := narrate.Of(s.err).Choose(result.Detail, result.DetailZH, result.Detail)
	switch {
	case detail == "":
		return err
	case result.Moved && a.NoUpkeep:
		return narrate.Line(s.err, "%s", detail)
	}
	return errors.New(detail)
}

func (a *advanceCommand) printDates(ctx context.Context, w io.Writer) {
	for poll.Pause(ctx, progressEvery) {
		if clock, err := topology.ReadClock(a.Data); err == nil {
			_ = narrate.Line(w, "Working on %s.", clock.Today()) // only a note
		}
	}
}

func sendAdvance(ctx context.Context, server string, r demo.AdvanceRequest) (demo.AdvanceResult, error) {
	var result demo.AdvanceResult
	body, err := json.Marshal(r)
	request, invalid := http.NewRequestWithContext(ctx, http.MethodPost, server+"/demo/advance", bytes.NewReader(body))
	if err = errors.Join(err, invalid); err != nil {
		return result, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return result, err
	}
	err = errors.Join(json.NewDecoder(response.Body).Decode(&result), response.Body.Close())
	if err == nil && result.Today == "" {
		err = errors.New(response.Status)
	}
	return result, err
}

// countDays returns how many days a request moves the clock. The result is negative for a past date.
func countDays(r demo.AdvanceRequest, clock topology.Clock) (int, error) {
	switch {
	case (r.Days == nil) == (r.To == ""):
		return 0, usage.Errorf("specify either --days or --to")
	case r.Days != nil && *r.Days < 1:
		return 0, usage.Errorf("--days must be at least 1, because the clock cannot go backward")
	case r.Days != nil:
		return *r.Days, nil
	}
	to, err := time.Parse(time.DateOnly, r.To)
	if err != nil {
		return 0, usage.Errorf("--to must be a valid date in the form YYYY-MM-DD")
	}
	today, err := time.Parse(time.DateOnly, clock.Today())
	return int(to.Sub(today) / (24 * time.Hour)), err
}

// handleAdvance performs a request in the process of the running testnet.
func handleAdvance(ctx context.Context, f *runner.Federation, dir string, r demo.AdvanceRequest) demo.AdvanceResult {
	days, err := countDays(r, f.Clock())
	if r.Data != "" && !isSameFolder(r.Data, dir) {
		err = errNoTestnet
	}
	if err == nil {
		err = f.Advance(ctx, days, !r.NoUpkeep)
	}
	result := demo.AdvanceResult{Today: f.Clock().Today(), Moved: err == nil || errors.Is(err, runner.ErrUnfinished)}
	if err != nil {
		chinese := describe(ctx, io.Discard, io.Discard).NewTranslator([]string{"--lang", "zh"}, io.Discard)
		result.Detail, result.DetailZH = err.Error(), chinese.Translate(err).Error()
	}
	return result
}

func isSameFolder(a, b string) bool {
	first, noFirst := os.Stat(a)
	second, noSecond := os.Stat(b)
	return noFirst == nil && noSecond == nil && os.SameFile(first, second)
}

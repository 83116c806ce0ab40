package admission

// This file adapts one limit to the time that its step takes.

import "time"

// tuning has the constants of a step.
type tuning struct {
	first, least, most float64       // places
	usual, longest     time.Duration // the range of the target
	// lease is how long a place is occupied at most, so that requests that wait for a dead peer do not keep others out.
	lease time.Duration
	// keepsQueue leaves the queues long after a rejection, for a step that has no response to reject with.
	keepsQueue bool
	noReserve  bool // A platform below its fair share must wait too.
}

// tuningOf leaves a margin to the 3 s after which a look-up or a hold is given up. A hold waits for about five log
// entries. A limit below one place means a pause between two steps.
func tuningOf(step Step) tuning {
	const ms = time.Millisecond
	switch step {
	case Log:
		return tuning{first: 64, least: 16, most: 2048, usual: 150 * ms, longest: 150 * ms, lease: time.Second}
	case LookUp:
		return tuning{first: 32, least: 1, most: 2048, usual: 500 * ms, longest: delayMax}
	case Premium:
		return tuning{first: 1, least: 0.125, most: 16, usual: 700 * ms, longest: 1200 * ms}
	case handshake:
		return tuning{first: 2, least: 2, most: 2, usual: delayMax, longest: delayMax, keepsQueue: true}
	case Hold:
	}
	return tuning{first: 24, least: 2, most: 2048, usual: time.Second, longest: delayMax}
}

const (
	delayMax = 2 * time.Second // the longest target
	// gain is the change of a limit for a step that takes no time, or twice its target. A full limit then changes by half
	// within the time of one step, which is slow enough not to overshoot.
	gain = 0.5
	// aloneMax is how many steps may be in progress for one of them to show the time without a queue. A core
	// system serves twice as many at once.
	aloneMax = 8
	// idleReset is the time without requests after which a limit is reset.
	idleReset = 30 * time.Second
	// A region is silent after silentCount timeouts in a row, and silentAfter without a response. The pauses between
	// premiums would make that take minutes, so they need only silentPaused.
	silentCount  = 8
	silentPaused = 3
	silentAfter  = 3 * time.Second
	lockedMax    = 256
)

// limit is the state of one key. Gate.mu protects it.
type limit struct {
	tuning
	queues

	places    float64
	unqueued  time.Duration // the average time of a step without a queue
	average   time.Duration // of all steps
	pauseEnds time.Time
	growsFrom time.Time
	timeouts  int // since the last response
	responded time.Time
	locked    map[string]bool // subjects whose last step has timed out
}

func newLimit(t tuning) *limit {
	return &limit{tuning: t, places: t.first, locked: map[string]bool{}, queues: queues{shares: map[string]*share{}}}
}

func (l *limit) forgetIfIdle(now time.Time) {
	if len(l.shares) == 0 && now.Sub(l.released) > idleReset {
		l.places, l.unqueued, l.average, l.timeouts = l.first, 0, 0, 0
		clear(l.locked)
	}
}

// target is longer for a step that is slow even without a queue, because fewer places would not make it faster. Only
// the longest delays lead to pauses.
func (l *limit) target() time.Duration {
	if l.least < 1 && l.places <= 1 {
		return delayMax
	}
	return min(max(min(l.unqueued, l.average)*4/3, l.usual), l.longest)
}

func (l *limit) noteResponse(took time.Duration, alone bool, now time.Time) {
	l.timeouts, l.responded = 0, now
	if l.average = smooth(l.average, took); alone {
		l.unqueued = smooth(l.unqueued, took)
	}
	l.adapt(took, now)
}

// smooth returns a moving average of about the last eight samples.
func smooth(average, sample time.Duration) time.Duration {
	if average == 0 {
		return sample
	}
	return average + (sample-average)/8
}

// noteLocked reports whether a missing response is the subject's first. The others say more about that subject than
// about the region.
func (l *limit) noteLocked(subject string) bool {
	if l.locked[subject] {
		return false
	}
	if len(l.locked) >= lockedMax {
		clear(l.locked)
	}
	if subject != "" {
		l.locked[subject] = true
	}
	return true
}

func (l *limit) noteTimeout(took time.Duration, subject string, now time.Time) {
	if !l.noteLocked(subject) {
		return
	}
	l.timeouts++
	l.adapt(max(took, 2*l.target()), now)
}

// adapt changes the limit after a step. It grows only while it is used, so that a sudden flood finds no excess.
func (l *limit) adapt(took time.Duration, now time.Time) {
	spare := max(1-float64(took)/float64(l.target()), -1)
	if spare > 0 { // the delay shows only later, so growth slows down well before the target
		if l.target() > l.usual { // three quarters of such a target are not a queue
			spare = min(3*spare, 1)
		}
		spare *= spare
	}
	if spare < 0 || float64(l.running) > l.places/2 && !now.Before(l.growsFrom) {
		least := l.least
		if took < delayMax {
			least = max(least, min(l.places, 1))
		}
		l.places = min(max(l.places+gain*spare*min(l.places, 1), least), l.most)
	}
	if l.pauseEnds = now; l.places < 1 {
		l.pauseEnds = now.Add(time.Duration(float64(took) * (1/l.places - 1)))
	}
}

func (l *limit) isSilent(now time.Time) bool {
	return (l.timeouts >= silentCount || l.timeouts >= silentPaused && l.places < 1) &&
		now.Sub(l.responded) >= silentAfter
}

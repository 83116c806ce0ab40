// Package midnight is for tests on the real clock that need a business day to last, such as those of a setting that is
// valid only on the day that it names.
package midnight

import "time"

// margin is how long such a test may rely on the day.
const margin = 3 * time.Minute

// Avoid returns the time of a clock. If the day in Beijing is about to end, it waits for the next one.
func Avoid(clock func() time.Time) time.Time {
	const day, offset = 24 * time.Hour, 8 * time.Hour
	now := clock()
	if left := now.Add(offset).Truncate(day).Add(day - offset).Sub(now); left <= margin {
		<-time.After(left)
	}
	return clock()
}

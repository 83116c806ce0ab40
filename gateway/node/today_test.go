package node_test

import (
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/internal/midnight"
)

// findLastingDay returns today, for a test that would fail if the day ended in the next moments.
func findLastingDay() date.Date { return date.Of(midnight.Avoid(time.Now)) }

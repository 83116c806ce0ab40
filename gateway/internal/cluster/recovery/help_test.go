package recovery_test

import (
	"testing"
	"time"

	"go.uber.org/goleak"

	"gongji/gateway/internal/simtest/regiontest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	beijing  = regiontest.Beijing
	shanghai = regiontest.Shanghai
	fuzhou   = regiontest.Fuzhou
)

const joining = regiontest.Joining

func passTime(d time.Duration) { regiontest.PassTime(d) }

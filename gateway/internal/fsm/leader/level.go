package leader

import (
	"errors"
	"log/slog"

	"gongji/consensus"
)

// JudgeError returns the level at which a failure of repeated work is logged: a change of leader is no fault.
func JudgeError(err error) slog.Level {
	if errors.Is(err, consensus.ErrNoLeader) || errors.Is(err, consensus.ErrUnknown) {
		return slog.LevelWarn
	}
	return slog.LevelError
}

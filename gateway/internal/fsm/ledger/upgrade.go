package ledger

// This file reads the data format of a state, and finds the format that a command needs.

import (
	"cmp"
	"errors"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/state"
	"gongji/internal/bilingual"
)

// MetaFormat is the key of the state's FormatRecord under state.KeyMeta.
const MetaFormat = "format"

// ReadFormat refuses a state that a newer program has upgraded.
func ReadFormat(r consensus.Reader) (FormatRecord, error) {
	f, err := state.Value[FormatRecord](r, state.KeyMeta, MetaFormat)
	return f, errors.Join(err, CheckFormat(f.Format))
}

// CheckFormat returns an error if a data format is newer than this program.
func CheckFormat(format int) error {
	if format <= FormatNewest {
		return nil
	}
	return bilingual.Parenthesized.Errorf(
		"ledger: the region uses data format %d, but this program supports formats only up to %d: start the newer version",
		"本统筹区的数据格式高于本程序所支持的版本，请使用新版程序", format, FormatNewest)
}

// FindFormat returns the data format that an encoded command needs; 0 if any will do.
func FindFormat(command []byte) (int, error) {
	kind, err := commands.ReadKind(command)
	if err != nil {
		return 0, err
	}
	if _, wraps := kind.Empty().(*access.OperatorCommand); !wraps {
		return kind.Format, nil
	}
	c, err := commands.Decode(command)
	if wrapper, ok := c.(*access.OperatorCommand); ok {
		return FindFormat(wrapper.Command)
	}
	return 0, err
}

// Format returns the data format that commands write; 0 before the first Upgrade.
func (v View) Format() (int, error) {
	f, err := ReadFormat(v.State)
	return f.Format, err
}

// IsUpgraded reports whether all records of the first format are converted.
func (v View) IsUpgraded() (bool, error) {
	f, err := ReadFormat(v.State)
	return f.Done, err
}

// MetaKeys names the FormatRecord of the conversion. Its After is the last key that was looked at, with its letter.
const MetaKeys = "keys"

// HasNewKeys reports whether all keys have the layout of FormatHistory.
func (v View) HasNewKeys() (bool, error) {
	layout, err := ReadLayout(v.State)
	return layout == state.LayoutNew, err
}

// ReadLayout returns whether the state has the old keys, the new keys or both.
func ReadLayout(r consensus.Reader) (state.Layout, error) {
	format, err := ReadFormat(r)
	keys, failed := state.Value[FormatRecord](r, state.KeyMeta, MetaKeys)
	switch err = cmp.Or(err, failed); {
	case format.Format < FormatHistory:
		return state.LayoutOld, err
	case keys.Done:
		return state.LayoutNew, err
	}
	return state.LayoutMixed, err
}

// MetaRoutine names the FormatRecord of this conversion. Its After is the last key that was looked at, with its letter.
const MetaRoutine = "routine"

// HasRoutineRecords reports whether the conversion to FormatRoutine is complete.
func (v View) HasRoutineRecords() (bool, error) {
	f, err := state.Value[FormatRecord](v.State, state.KeyMeta, MetaRoutine)
	return f.Done, err
}

// MetaDebts names the FormatRecord of the conversion of debts, which exists only while that is in progress. Its After
// is the last key that was looked at, with its letter.
const MetaDebts = "debts"

// HasCurrentDebts reports whether no alarm about a failed refund waits for its conversion to FormatResults.
func (v View) HasCurrentDebts() (bool, error) {
	f, err := state.Read[FormatRecord](v.State, state.KeyMeta, MetaDebts)
	return f == nil, err
}

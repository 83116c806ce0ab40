package ledger

// This file recognizes a region that has done no business, which may have started with empty folders by mistake.

import "gongji/gateway/internal/fsm/state"

// IsBlank reports whether the region was never restored and has neither a payment nor a grant. Every hold on one of
// its accounts needs one of the two.
func (v View) IsBlank() (bool, error) {
	for _, letter := range []byte{state.KeyPayment, state.KeyGrant} {
		if len(state.Keys(v.State, []byte{letter}, "", 1)) > 0 {
			return false, nil
		}
	}
	h, err := v.History()
	return !h.InRecovery() && h.LostFrom.IsZero(), err
}

// BeginsBusiness reports whether an encoded command would end IsBlank, or would say that a bill is not paid.
func BeginsBusiness(command []byte) bool {
	kind, err := commands.ReadKind(command)
	if err != nil {
		return false
	}
	switch kind.Empty().(type) {
	case *CreatePayment, *MakeGrant, *CloseRequest, *ReverseRequest:
		return true
	}
	return false
}

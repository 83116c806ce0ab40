package cli

// This file keeps personal data and sessions off unencrypted connections.

import (
	"slices"

	"gongji/gateway/client"
	"gongji/internal/bilingual"
)

// RefusePlaintext returns ErrUsage for an http:// address of another machine, unless the user has allowed it.
func RefusePlaintext(isAllowed bool, addresses ...string) error {
	if at := slices.IndexFunc(addresses, client.IsExposed); at >= 0 && !isAllowed {
		return UsageErrorf("%w", bilingual.Errorf(
			"nothing was sent, because %s is not encrypted: use https://, or add --allow-plaintext",
			"%s 未加密，因此未发送任何内容：请改用 https://，或加 --allow-plaintext", addresses[at]))
	}
	return nil
}

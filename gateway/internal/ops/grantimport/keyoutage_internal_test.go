package grantimport

import (
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/serving/api"
)

// TestKeyOutageRejectsNoRow: a restart of the key module says nothing about a row.
func TestKeyOutageRejectsNoRow(t *testing.T) {
	t.Parallel()
	var row item
	if err := new(importer).keepRefusal(&row, api.NewKeyOutage()); err == nil && row.result.State == admin.GrantRejected {
		t.Errorf("the result is %+v", row.result)
	}
}

//go:build integration

package realkafka

import "testing"

// Libs ignores a failure to write the archive, so only this test notices one.
func TestLibsHaveAClassArchive(t *testing.T) {
	t.Setenv(LibsEnv, "")
	libs, err := Libs(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if !hasClassArchive(libs) {
		t.Errorf("%s has no archive; another attempt returns %v", libs, writeClassArchive(t.Context(), libs))
	}
}

package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestLicensesAreRecognizedOrRefused(t *testing.T) {
	const bsd = "Redistribution and use in source and\nbinary forms, with or without modification, are permitted."
	for text, want := range map[string]string{
		bsd: "BSD-2-Clause",
		bsd + " No name may be used to endorse or\n promote products.":                "BSD-3-Clause",
		"Permission is hereby granted, free of charge\nApache License\n  Version 2.0": "Apache-2.0 AND MIT",
		"Mozilla Public License, version 2.0":                                         "MPL-2.0",
		"GNU GENERAL PUBLIC LICENSE\nVersion 3":                                       "",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "License.txt"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := readLicenses(dir); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q and error %v, want %q", text, got, err, want)
		}
	}
}

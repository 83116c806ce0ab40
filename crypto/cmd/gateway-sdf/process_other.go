//go:build !linux

package main

// prepareProcess has nothing to protect, because sdf.Open fails on this system.
func prepareProcess(string) error { return nil }

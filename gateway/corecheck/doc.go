// Package corecheck implements `gateway core check`. It runs the conformance test of adapters/adaptertest against a
// live core system and produces a readable report. The report lists every guarantee in Chinese and English, the
// requests and responses of each failed check, and the response times. Identity numbers and names are masked in every
// report.
package corecheck

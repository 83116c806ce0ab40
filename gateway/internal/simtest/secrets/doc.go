// Package secrets tests that no output and no log of a real node quotes a file with a secret.
package secrets

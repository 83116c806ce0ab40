// Package consensustest provides test support for implementations and users of consensus.Log:
//
//   - Group and Mem are an in-memory Log. A few nodes share one order of entries, and the test sets the clock.
//   - RunLogContract is the contract test that every Log must pass. Linearizable checks a Log's whole history.
//   - Running starts and stops the nodes of a group. Machine is a small state machine with text commands.
//   - CrashFS is an in-memory file system that can lose data that was not synced.
package consensustest

// Package operate has the commands that operate a running region: its approval requests, payments, holds, alarms,
// pauses, links, notices, rules, nodes and recovery.
package operate

// Package simtest runs a whole federation in virtual time and breaks what can break, driven by a seed.
//
// # What runs
//
// Three regions of three nodes each, as gateway/node puts them together: the real ledger, exchange, links, raft-wal
// and Pebble, hashicorp/raft, and kafka-go over an embedded broker. Two regions keep their accounts in a Book in their
// own log, the third in a simulated core system. Only the surroundings are simulated: the file system of each node
// loses in a crash what was not synced, connections between the machines have a delay and can be cut, each node has
// its own clock, and the API is called directly instead of over a socket. All of it runs in one testing/synctest
// bubble, so ten minutes of virtual time take some seconds.
//
// # What happens in it
//
// A seed draws two plans before anything starts: the payments (who, how much, at which region, when, and what the
// platform does with the hold) and the faults. Platforms behave as the API asks them to: when no answer comes, or the
// outcome is unknown, they repeat the same request, at any node. Meanwhile nodes lose their power and come back with
// what was synced, sometimes all nodes of a region at once, right after a snapshot, or at the moment in which a
// platform gets its answer or the core system has carried out a call; bits are flipped in any file of a node's disk;
// routes between machines are cut, in one direction or both, and flap; clocks jump, by seconds or a year; the broker
// loses, repeats and delays what it acknowledged, is unreachable, or loses all topics; the core system answers late,
// twice, or not at all. A seed repeats the plans, not the order in which goroutines run; so far that has been enough
// to reproduce a failure.
//
// # What is checked
//
// Every 20 seconds while it runs: a payment that has ended has no open leg, no end and no decision is ever changed,
// the payer's home has done what the origin recorded, no entry's time runs ahead of the true time, limits and floors
// hold. When the faults have ended, every payment and every link has to come to rest by itself. Then the invariants
// I-1 to I-7 are computed over all regions from the nodes' audits, without any code of the testnet's check, and each
// answer that a platform got is compared with the books. I-8 to I-10 are checked by package testnet/check.
//
// # Months
//
// TestMonths lets four regions work from October to March. Two have outside core systems, and each has one node with
// its log in memory. The clock jumps between 25 working days, on each of which the leaders' own loops close days, clear
// months and raise alarms. Platforms pay, cancel and refund, also from virtual limits and across midnight. Mandates and
// tax offices compete for the same premiums. Core systems lose and repeat calls, and sometimes take a cancelled payment
// or release a confirmed one. Signing keys expire or are revoked, one pair is closed and one is removed.
//
// One member is dishonest. It re-dates, changes, deletes and invents movements, collects signatures for rounds that it
// then drops, tells only one party that a round is in force, and hands dropped rounds in later. Before every working
// day, package testnet/check judges all invariants except I-6 for the honest regions.
//
// # Drills
//
// TestDrills has short runs in which an operator works on one region of three nodes, under payments and some faults;
// the other regions have one node each. All checks above apply, and these:
//
//   - upgrade: the nodes get the newer program one by one; a node with upgrade.hold stands for the older one. While a
//     member has that, running or not, it meets no newer command and the effects version stays. Then that rises.
//   - members: a member is replaced while a node is down, is cut off or crashes. The region never has fewer voters than
//     before, the change ends while the fault lasts, and the new member gives the evidence that has left the state.
//   - backup: the region is backed up after evidence has left its state, loses all disks, and is restored. It has the
//     same books and the same evidence, and payments go on.
//   - reads, without payments: leadership is handed over while the leader hears the others late, or not at all. It
//     answers no read that has begun after the next one was elected.
//   - recovery: see below.
//
// # Lost regions
//
// The drill recovery loses a region at a random moment under load, and restores it from a snapshot of a random age,
// with or without the log after it. The region has an embedded book, or a core system with or without the optional
// calls for recovery. Some runs lose two regions at once, lose one around midnight, or restore a backup from before a
// month was cleared. In some, the old nodes stay connected or come back later, and have to stop. In others, a peer
// forges, alters, replays and withholds messages.
//
// Operators use only the three steps of the recovery, and name the payers of unattributed holds. Platforms then retry
// every payment and refund with its request id. Package testnet/check judges all invariants, and the drill checks
// grants, notices, quotas, refunds of recovered payments, new payments, and that every day is closed and cleared. If
// the peer withholds messages, the run checks only that every missing capture is listed as a difference.
//
// # Planted bugs
//
// A simulation that finds nothing may be unable to find anything. So testdata/mutants holds planted bugs, one to a
// file, and TestMutants (with -mutants) runs the simulation with each of them and expects it to fail. Production code
// has no switches for this: they are generated into one build by go test -overlay. A patch's line "seeds" names the
// seeds to try first (the test prints the one that found the bug), and its line "flags" another mix of faults. Its
// line "drill" names the drill that runs in place of TestSim. Its line "months" runs TestMonths, and names the
// invariant that must report the bug.
//
// Some bugs are repaired later by the protocol itself, since decisions are sent again until they are answered; only a
// check while the run goes on finds those. One bug needs a region that has lost its history, which no run of correct
// nodes brings about: impostor_test.go plays such a region.
//
// # Limits
//
// One process cannot show what happens when a process is killed, nor what a real disk does when it is full or hangs;
// the testnet's tests with processes do. There is no TLS, and the nodes of a region share one key ring. Archives and
// backups exist in drills only, in a real folder that loses nothing in a crash. The drill recovery copies snapshots
// and log entries itself: the fault lose_region of the testnet uses the real continuous backup. It has no premiums and
// no virtual limits.
//
// Flags of the test: -seeds N runs seeds 1 to N, -seed S runs that one alone, -story prints all events in any case,
// -mutants runs the planted bugs, -first begins no further seed after one that failed. -drillseeds N runs each drill
// with seeds 1 to N, and -monthseeds N does the same for TestMonths.
package simtest

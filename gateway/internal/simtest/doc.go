// Package simtest simulates a whole federation in virtual time. A seed selects what happens.
//
// # Plans
//
// TestSim uses swarm testing. Each seed switches off about half of the actions in listActions, and chooses how often
// the others occur. This produces combinations that an even mix would rarely reach. A seed's plan has three parts:
//
//   - Settings: the first day, the routes, Kafka or a bus in memory, and the default or a tiny tuning. Each of the
//     three
//     regions has one node or three, its own rules, and the embedded account store or one of three kinds of core
//     system.
//   - A drill, for three seeds in a hundred. It opens the run with many concurrent payments and faults.
//   - Steps: the actions of citizens, platforms, the agency, the calendar and operators, and faults. Many have a second
//     half that follows some steps later, and so maybe months later. For example, the agency enters an event late.
//
// A seed reproduces the plan, but not the order in which goroutines run. Use -count if a failure does not recur, and
// -without to find the actions that it needs. TestFixedSeeds runs fixedSeeds, and fails if an action had no effect in
// any of them. TestDrills runs each short drill alone with its first seed. An integration test adds the next seeds,
// and the long drills. "make sim" runs new seeds. The seeds of isPinnedSeed keep their plans, and so lack some actions.
// Those of keepsCoreData lack the losses of a core system.
//
// # Promises
//
// These conditions are checked every few steps, while no short fault lasts. The product gets some minutes to meet them.
//
//   - No wallet has paid or offers more than its payer has put in, and no bill is paid twice.
//   - A request that was told not_paid, already_paid or reversed keeps no money, unless it is a completed emergency or
//     has an alarm event. A reversed shortfall has its alarm event.
//   - No request gets two different final results, unless it was reversed or a restore has lost the first one.
//   - A grant has ended if it must, and only for a true reason. After a mass termination, operators decide first.
//   - A grant gives one bill at most its limit for a payment, and pays no outpatient visit from before its binding.
//   - Another bill with a paid bill's ID is not_paid, and a reversal that differs from its request refunds nothing.
//   - A payer's grant under a new identity number takes nothing, and is open work, until the event is entered.
//   - No refund or reversal returns money that operators have already settled in another way.
//   - A quote gets what the summary offers, unless the region is paused or has lost its core system.
//   - After a restore, lost_from is not later than the true time of the backup.
//   - "gateway status" fails if a healthy payer cannot pay, or if money has been stuck for three days.
//   - A region stops for a loss, or has the alarm core_lacks, only if its core system has lost data. Drills check that
//     too, except for the months and the center.
//
// On the day after the last step, nothing may be under way, no daily check may wait for operators, and each webhook
// must have its notices. Each settled or reversed request must have a final result, unless "gateway status" fails.
// Package testnet/check then verifies the invariants.
//
// # Simulated system
//
// The nodes are assembled by gateway/node. They use the real ledger, exchange, links, raft-wal, Pebble and
// hashicorp/raft. With Kafka, they use kafka-go and an embedded broker.
//
// Only the environment is simulated. In a crash, a node's file system loses data that was not synced. Connections
// between machines have a delay and can be cut. Each node has its own clock. The API is called directly instead of
// through a socket. Everything runs in one testing/synctest bubble, so ten minutes of virtual time take a few seconds.
//
// # Directories
//
// With one seed in eight, one region begins with pair entries, which a later directory removes under load. In the
// storm, that region also lacks its inbox for a while. The regions receive each version some seconds apart.
//
// Most odd seeds without a drill have a clearing center.
//
// # The storm
//
// The storm is the largest drill. It runs three clusters of three nodes for ten minutes. As in most drills, the nodes
// use Kafka and the tiny tuning, and only the third region has a core system.
//
// Before it starts, the seed generates a payment plan and a fault plan. The payment plan specifies who pays, how
// much, in which region, when, and what the platform does with the hold. Platforms follow the API's rules: if there is
// no response or the outcome is unknown, they retry the same request on any node. These faults occur meanwhile:
//
//   - Nodes lose power and restart with the data that was synced. This can affect all nodes of a region together. It
//     can happen right after a snapshot, just as a platform receives its response, or just after the core system has
//     executed a call.
//   - Bits are flipped in any file on a node's disk.
//   - Routes between machines are cut in one or both directions, and flap.
//   - Clocks jump by seconds or by a year.
//   - The broker loses, duplicates and delays acknowledged records, becomes unreachable, or loses all topics.
//   - The core system responds late, twice, or not at all.
//   - A fourth member floods each inbox with junk, with parcels that it has forged in honest names, and with damaged,
//     misdirected and replayed records. No region may audit one of them as a rejected parcel of an honest peer.
//
// These conditions are checked every 20 seconds during a storm:
//
//   - A finished payment has no open leg.
//   - No final state or decision ever changes.
//   - The payer's region has done what the visit region recorded.
//   - No entry's timestamp is ahead of the true time.
//   - Limits and minimum balances are respected.
//
// After the faults end, every payment and every link must reach a stable state automatically. The invariants I-1 to I-7
// are then computed across all regions from the nodes' audits, without using the testnet's checker. Each response that
// a platform received is compared with the account balances. Package testnet/check checks I-8 to I-11.
//
// # Families
//
// In the storm, backup and recovery drills, each region also has a family of two payers and two patients. The
// payers bind empty wallets, and some grants have a monthly limit. Top-ups compete with payments, refunds and each
// other, and some are sent twice at once. Meanwhile one payer and one patient move or die, and the other patient gets a
// new identity number. With the embedded account store, the other payer gets one too. A supervisor follows each
// region's feed by cursor. After the faults, all events and top-ups are repeated, and a refund goes to a closed
// account. These conditions must then hold:
//
//   - Each top-up is listed once, as its platform was told. Only a restore may have replaced one.
//   - No wallet has ever given more than its top-ups, and no grant more than its monthly limit.
//   - The account holds exactly what is left of a wallet, and nothing for a grant that is over.
//   - Both homes have ended the grants of those who left. The other grant pays under the new number only.
//   - The supervisor has every movement exactly once.
//   - Each family had a repeated top-up, a rejected top-up, a payment at the monthly limit and a suspense item.
//
// # Months
//
// The months drill tests clearing. Its dishonest member needs access to its own log, so package regiontest assembles
// its regions, and no steps follow it.
//
// It runs four regions from October to March. Two have external core systems, and each has one node with an
// in-memory log. The clock jumps between 25 working days. On each of them, the leaders' own loops close days, clear
// months and raise alarm events. Platforms pay, cancel and refund, including from virtual limits and across midnight.
// Mandates and tax offices compete for the same premiums. Core systems lose and duplicate calls, and sometimes capture
// a canceled payment or release a confirmed one. Signing keys expire or are revoked. One pair of regions is closed, and
// one is removed. With even seeds, payments move to archives after 45 days, and later refunds recall them.
//
// One member is dishonest. It re-dates, changes, deletes and invents movements. It collects signatures for rounds that
// it then drops, notifies only one party that a round has taken effect, and submits dropped rounds later. Before every
// working day, package testnet/check verifies all invariants except I-6 for the honest regions.
//
// # The center
//
// The center drill has the platforms and core systems of the months drill, and five regions with a clearing center. One
// region is its province's agent. In half of the seeds, the federation starts with rounds, and one region receives the
// directory with the center a working day late. Regions are absent at some cut-offs, which must delay no settlement.
//
// With odd seeds, all regions are honest. One merges into a successor, and a refund goes to it afterward. The center
// and a creditor are restored and recover. Each loses that day's closed days, settlements, payment lists and bank
// entries. The creditor must get its deposits back from the center alone. The center gets a new epoch, and is later
// replaced.
//
// With even seeds, a dishonest center takes over. It repeats a day, omits one, invents one and signs two histories.
// Each time, an honest region must raise an alarm and hold the center's signature. An honest center then replaces it.
//
// A simulated bank executes the payment lists. Some payments are partial, double, lost, returned, in a batch or without
// a reference. The accounts also have funding and other business with members. Finance offices match overlapping
// statements, keep rows, assign entries, cancel orders, confirm transfers by hand, make mistakes and undo them. I-10
// compares the books with the bank's own list. At the end, every day must be cleared. With an honest center, the bank
// must also have moved exactly the amount of each transfer.
//
// # Other drills
//
// In the other drills, an operator maintains one region of three nodes during payments and some
// faults. The other regions have one node each. The storm's checks apply, and each drill adds its own:
//
//   - upgrade: One member of the new region stops, and the others must serve nothing until it responds. No node
//     applies any command but the upgrade below the format at which nodes serve. The region then serves at the
//     previous release's format while that member has upgrade.hold, and its nodes restart one by one. No newer command
//     is applied until the setting is removed, and the format then rises during payments.
//   - members: A member is replaced while a node is down, is partitioned or crashes. The region never has fewer voters
//     than before, and the change finishes while the fault lasts. The new member can serve archived evidence.
//   - backup: The region is backed up after evidence has been removed from its state. It then loses all disks and is
//     restored. It has the same balances and the same evidence, and payments continue.
//   - reads (without payments): Leadership is transferred while the leader receives messages from the other nodes late
//     or not at all. The old leader serves no read that began after the new leader was elected.
//   - flood (without other faults): One node gets 8,000 records of a flood in five seconds. None of its counters of
//     rejected, repeated, dropped or delayed traffic may rise for an honest peer.
//   - keys: Each node has its own key ring. Crashes and partitions interrupt two rotations and a renewal. Each must
//     finish without an operator, and no key is used before all members and the backup have it. In a run without
//     steps, a leader is then lost together with the key that it has just generated.
//   - repair: During payments, the core system loses its last seconds. With odd seeds, only one shard does. The leader
//     crashes during the repair. See "Losses of a core system".
//   - recovery: See the next section.
//
// # Lost regions
//
// The recovery drill destroys a region at a random moment under load. It restores the region from a snapshot of random
// age, with or without the subsequent log. The region uses the embedded account store, or a core system with or without
// the optional recovery calls. Some runs lose two regions together, lose one around midnight, or restore a backup from
// before a month was cleared. In some runs, the old nodes stay connected or return later, and must stop. In others, a
// peer forges, alters, replays and withholds messages, or the inboxes are flooded. A peer may also be down until the
// recovery has finished. The requests that it has paid are then retried, and must not be paid again.
//
// Operators use only the three recovery steps, and identify the payers of unattributed holds. Platforms then retry
// every payment and refund with its request ID, except for bills that were paid in cash after a decline. Package
// testnet/check verifies all invariants. The drill also checks grants, notices, quotas, refunds of recovered payments,
// new payments, and that every day is closed and cleared. If the peer withholds messages, the run checks only that
// every missing capture is listed as a difference.
//
// # Losses of a core system
//
// Three actions let a core system lose data. No outage announces the loss, and payments and short faults continue.
//
//   - loseDatabase restores the whole system from a copy that is some steps old, and so maybe months.
//   - loseShard lets about half of the accounts lose up to 30 seconds.
//   - loseSite restores a gateway and its core system together. Either backup can be the older one. Operators finish
//     the recovery, and then repair the core system.
//
// The core system's own tables show what it has lost. If that leaves an account or a premium wrong, the status must
// fail within a minute. The minute begins when no other fault hinders the region. The agency enters its lost statuses,
// opening balances and credits again. Some payers spend their restored money at a pharmacy. Operators then order one
// repair without a time, after which every account must be right or have the alarm core_lacks.
//
// If there are alarms, platforms may send refunds. The agency then removes all obstacles, and a second repair must
// leave no alarm. The run continues with all other promises and invariants. It ends early only if an alarm remains in a
// region whose gateway was restored, because the payer may be unknown.
//
// The simulated core system is reached like an HTTP one, so the loss counter of the SQL adapters is not simulated. It
// loses no names and no notes. The date does not change between a loss and its repair, unless midnight is near. The
// minimum balance is not checked at the end of a run in a region that was repaired.
//
// # Planted bugs
//
// A simulation that finds no bugs might be unable to find any. To rule that out, testdata/mutants contains planted
// bugs, one in each file. TestMutants runs the simulation with each bug and expects it to fail. It needs the build tag
// "soak", as does TestChecksRemoved. The flag -run selects a bug by its name, as in -run TestMutants/leader-a-year.
// Production code has no switches for these bugs, because go test -overlay compiles each one into a separate build.
// These lines in a patch control its run:
//
//   - "seeds" lists the seeds to try first. The test prints the seed that found the bug.
//   - "flags" selects a different mix of faults.
//   - "drill" names a drill that runs instead of the storm.
//   - "steps" runs whole plans, and gives a text that the failure must contain.
//   - "families" names the requirement that a family must report. Other planted bugs run without the families.
//   - "months" runs the months drill, or the one that "drill" names, and names the invariant that must report the bug.
//
// The protocol later repairs the effects of some bugs, because decisions are resent until they get a response. Only the
// checks during a run find those bugs. One bug requires a region that has lost its history, which never happens with
// correct nodes. impostor_test.go simulates such a region.
//
// # Limits
//
// A single process cannot show what happens when a process is killed, or when a real disk is full or hangs. The
// testnet's multi-process tests cover those cases. The simulation has no TLS and no ACLs. Computing takes no virtual
// time, so a flood cannot show the effect of a busy processor. "testnet bench" measures that. The nodes of a region
// share one key ring, except in the keys drill. Archives and backups exist only in drills, in a real folder that loses
// nothing in a crash. The recovery drill copies snapshots and log entries itself, whereas the testnet's lose_region
// fault uses the real continuous backup. That drill has no premiums, and its runs with a dishonest peer have no
// families and no steps.
//
// The nodes are stopped while days pass, so the steps do not wait for clearing or archives. The months drill does.
// Operators need no login and no second person. The signatures of webhook calls and of national envelopes from the
// gateway are not verified.
//
// # Test flags
//
//   - -seed S runs only seed S.
//   - -seeds N and -soak DURATION run consecutive seeds, from -seed or from a random one.
//   - -drill NAME runs only that drill for each seed.
//   - -without A,B leaves out these actions.
//   - -story prints all events, even if the run passes.
//   - -families=false leaves out the families.
package simtest

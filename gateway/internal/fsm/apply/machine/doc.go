// Package machine is the region's replicated state machine. It decodes each command and each message of a peer, and
// passes it to the package that applies it. Only a node, the restore command and tests may import it. All other code
// reads the state through ledger.Ledger.
//
// Apply is deterministic. The leader that proposes a command puts every random value, secret and clock reading into the
// command. The regional rules and the directory are also part of the state. External work, such as messages to other
// regions and calls to a core system, is only recorded here. Package exchange performs that work on the leader and
// proposes the results as commands.
//
// Text that Apply writes to the state must not change between releases, because nodes of different releases compare
// state digests. This includes the Outcome of every command that needs dual control, which is stored with its approval
// request.
//
// This package writes the inbound side of links, evidence, rejected messages, inbox offsets, the directory, pauses,
// leaders, and the doubts about a revoked member. A recall writes archived records back, and an upgrade of the data
// format converts keys in any table.
//
// # The packages that write
//
// A writer is a function that takes the command's transaction, a journal.Tx. The methods of that type are shared by all
// features. Any other call names its package, as in payer.HandleCapture(x, …). A package may import only those that it
// builds on, which are to its right in the diagram. newTx lists the three exceptions.
//
//	machine
//	├── closing ─┐
//	├── aging ───┼── visit ──┐
//	├── rebuild ─┘           ├── payer ── journal ── ledger
//	└── people ──────────────┘
package machine

package ledger

// DestroyKey orders every node to destroy a key of the region. Two security officers have to approve it. Each node
// carries it out when it applies the command, and reports the result with a DestructionReport.
type DestroyKey struct {
	ID       string
	Use      string // as crypto.Use names it
	Operator string
	Second   string
	Reason   string
}

// SetSecond names the second officer.
func (c *DestroyKey) SetSecond(name string) { c.Second = name }

// DestructionReport is a node's report of what became of an ordered destruction there.
type DestructionReport struct {
	ID     string
	Node   string
	Result DestructionResult
}

package admin

// HandOver is the optional body of POST /admin/v1/leadership/hand-over.
type HandOver struct {
	To string `json:"to,omitempty"` // the member that is to lead; empty: the fittest
}

// NodeRole answers the calls that hand leadership over and drain a node.
type NodeRole struct {
	Node     string `json:"node"`   // that was called
	Leader   string `json:"leader"` // empty while none is known
	Draining bool   `json:"draining"`
}

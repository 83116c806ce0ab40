package rotate

// RunOrders lets a test decide what a node has applied so far.
var RunOrders = (*Rotator).runOrders

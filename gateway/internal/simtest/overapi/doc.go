// Package overapi tests a small federation through its HTTP API, and compares the responses with package refmodel. For
// every request it compares the first failing check, the amount held from each payer, the reported limit and the cash
// due. It also sends malformed and very large amounts, and every example in the manual.
//
// The package contains only tests. To send more random requests, use
// go test -tags integration ./gateway/internal/simtest/overapi -requests 3000.
package overapi

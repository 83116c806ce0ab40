// Package journal is the lowest of the packages that apply commands. It owns the transaction with its tables in memory,
// and writes down what the packages above it decide. Package machine describes the whole group.
//
// It writes the links with their outboxes and receipts, the requests of platforms, person records, alarms, notices and
// subscriptions, the supervision feed, statements, the lists by day, irregular items, the marks of office entries, and
// the days of each pair of regions with their movements and sums. In grants and covers it changes only the money that
// is still to be reported.
package journal

// Package scenario has end-to-end tests of a whole federation with real components. In these tests, Apache Kafka is
// killed or loses its disk, a Kafka client writes forged records, a hostile member has real keys, and a node loses its
// disk. The tests use only external interfaces: the API, the admin API, metrics, log files, the Kafka topics, and the
// keys in the testnet's data directory.
//
// The tests have the build tag "integration". They run in real time, and most start processes and need Java and Maven
// for Kafka. They assert values (amounts, final states of payments, counters). Durations are measured and printed, and
// have generous limits.
package scenario

// Package runbook tests the operations manual. The tests extract commands from its pages and run them, as an operator
// would, against gateway processes, Apache Kafka and PostgreSQL. The package contains only tests. All but the check
// that every procedure has a test need the build tag "integration".
//
// TestGuidesInEnglish and TestGuidesInChinese also compare the output in docs/guides with the real one. With -rewrite,
// they write that output and the console's pictures into the guides.
//
// A new procedure joins a list of runProcedures, whose federation is set up as docs/guides/pilot.md says. Only
// the three tests in oldSetupTests may use the setup of release 0.3.0. With -v, each test logs its time and CPU time.
package runbook

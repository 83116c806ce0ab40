// Package runbook has only tests. They take commands from the pages of the operators' manual and run them, as a
// region's engineer would, against gateway processes, Apache Kafka and PostgreSQL. They need the build tag
// "integration".
package runbook

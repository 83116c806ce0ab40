// Package runbook tests the operations manual. The tests extract commands from its pages and run them, as an operator
// would, against gateway processes, Apache Kafka and PostgreSQL. The package contains only tests, which need the build
// tag "integration".
package runbook

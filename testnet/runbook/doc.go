// Package runbook tests the operations manual. The tests extract commands from its pages and run them, as an operator
// would, against gateway processes, Apache Kafka and PostgreSQL. The package contains only tests. All but the check
// that every procedure has a test need the build tag "integration".
package runbook

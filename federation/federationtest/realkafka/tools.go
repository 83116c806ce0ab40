package realkafka

// This file provides Kafka's own command-line tools, so that tests can run the commands that the manual prints.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

var toolClasses = map[string]string{
	"kafka-acls.sh":    "org.apache.kafka.tools.AclCommand",
	"kafka-configs.sh": "kafka.admin.ConfigCommand",
	"kafka-jmx.sh":     "org.apache.kafka.tools.JmxTool",
	"kafka-topics.sh":  "org.apache.kafka.tools.TopicCommand",
}

// WriteTools writes kafka-acls.sh, kafka-configs.sh, kafka-jmx.sh and kafka-topics.sh to dir. It also writes
// admin.properties, the client settings of Admin. The broker must have been started with StartGuarded.
func (b *Broker) WriteTools(dir string) error {
	files := map[string]string{"admin.properties": fmt.Sprintf(`security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;
ssl.truststore.type=PEM
ssl.truststore.location=%s
ssl.keystore.type=PEM
ssl.keystore.location=%s
`, Admin, b.guard.Users[Admin], b.guard.Trusted, b.guard.KeyStore)}
	for name, class := range toolClasses {
		files[name] = fmt.Sprintf("#!/bin/sh\nexec java '%s' %s \"$@\"\n", strings.Join(javaOptions(b.libs), "' '"), class)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			return fmt.Errorf("%w: %w", ErrKafka, err)
		}
	}
	return nil
}

// JMXAddr is where a broker that was started with StartGuarded serves its metrics.
func (b *Broker) JMXAddr() string { return fmt.Sprintf("127.0.0.1:%d", b.jmx) }

// jmxOptions make Java serve JMX on the loopback address.
func (b *Broker) jmxOptions() []string {
	const prefix = "-Dcom.sun.management.jmxremote."
	return []string{
		fmt.Sprint(prefix, "port=", b.jmx), fmt.Sprint(prefix, "rmi.port=", b.jmx), prefix + "host=127.0.0.1",
		prefix + "authenticate=false", prefix + "ssl=false", "-Djava.rmi.server.hostname=127.0.0.1",
	}
}

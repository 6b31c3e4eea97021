package cql

import (
	"strings"
	"time"
)

// waitsMax is the most that a client is taken to wait: its statements keep their places as long.
const waitsMax = 2 * time.Minute

// timeoutOf is how long a client's statements may take, by the options of its STARTUP. They end
// before it gives up, so that it hears why.
func (c Config) timeoutOf(options map[string]string) time.Duration {
	for word := range strings.FieldsSeq(options["APPLICATION_NAME"]) {
		value, told := strings.CutPrefix(word, "timeout=")
		if waits, err := time.ParseDuration(value); told && err == nil && waits > 0 {
			return min(before(waits), max(before(waitsMax), c.StatementTimeout, c.ReplicaTimeout))
		}
	}
	if c.StatementTimeout > 0 {
		return c.StatementTimeout
	}
	return max(before(usualWait(options)), c.ReplicaTimeout)
}

// before leaves a tenth of a wait for the way there and back.
func before(wait time.Duration) time.Duration { return wait - wait/10 }

// usualWait is how long a client waits for an answer with its default settings. The protocol does not tell.
func usualWait(options map[string]string) time.Duration {
	switch driver := strings.ToLower(options["DRIVER_NAME"]); {
	case driver == "dunlin cql", strings.HasPrefix(options["APPLICATION_NAME"], "Spark-Cassandra-Connector"):
		return waitsMax
	case strings.Contains(driver, "java driver") && !strings.HasPrefix(options["DRIVER_VERSION"], "3."):
		return 2 * time.Second
	}
	return 10 * time.Second // Python and cqlsh. gocql waits 11, Node and Java 3 wait 12
}

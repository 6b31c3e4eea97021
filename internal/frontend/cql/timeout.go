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

// usualWait is how long a client is taken to wait for a response: the protocol does not tell.
//
// The Java driver 4 waits 2 s by default, but the products that are built on it all raise that.
// Where it is not raised, the client only misses the text of an error, which that driver hides anyway.
func usualWait(options map[string]string) time.Duration {
	application := options["APPLICATION_NAME"]
	if strings.EqualFold(options["DRIVER_NAME"], "dunlin cql") ||
		strings.HasPrefix(application, "Spark-Cassandra-Connector") || strings.HasPrefix(application, "DataStax Bulk Loader") {
		return waitsMax
	}
	return 10 * time.Second // Python and cqlsh. gocql waits 11, Node and Java 3 wait 12
}

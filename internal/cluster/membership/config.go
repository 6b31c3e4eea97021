package membership

import "time"

const (
	// leaveTimeout limits how long a stopping node waits for its farewell to be passed on.
	leaveTimeout = time.Second
	// rejoinMin and rejoinMax limit the pauses between attempts to reach a peer
	// that is not alive. The pause doubles from one attempt to the next.
	rejoinMin, rejoinMax = 500 * time.Millisecond, 10 * time.Second
)

// Config is how this node gossips.
type Config struct {
	// Listen is the address, "host:port", of the TCP and the UDP socket.
	Listen string
	// Advertise is the address that others use; empty means Listen. A host name
	// is resolved while Run runs, since gossip carries IP addresses.
	Advertise string
}

// DefaultConfig returns the settings that a node uses unless it is told others.
func DefaultConfig() Config {
	return Config{
		Listen: "127.0.0.1:7482",
	}
}

func (c Config) advertise() string {
	if c.Advertise != "" {
		return c.Advertise
	}
	return c.Listen
}

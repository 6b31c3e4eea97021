package wire

import (
	"net/netip"
	"strings"
)

// Topics is a set of kinds of events.
type Topics uint32

// The kinds of events that a client can register for.
const (
	TopicTopology Topics = 1 << iota
	TopicStatus
	TopicSchema
)

var topicNames = map[Topics]string{TopicTopology: "TOPOLOGY_CHANGE", TopicStatus: "STATUS_CHANGE", TopicSchema: "SCHEMA_CHANGE"}

func topicNamed(name string) Topics {
	for topic, known := range topicNames {
		if strings.EqualFold(name, known) {
			return topic
		}
	}
	return 0
}

// Event is what a node tells unasked: a *SchemaChange or a NodeChange.
type Event interface {
	Topic() Topics
	appendChange(b []byte) []byte
}

// NodeChange tells of a node, by the address of its CQL port.
type NodeChange struct {
	Change  string
	Address netip.AddrPort
}

// What a NodeChange tells.
const (
	NewNode     = "NEW_NODE"
	RemovedNode = "REMOVED_NODE"
	MovedNode   = "MOVED_NODE" // it has other tokens
	Up          = "UP"
	Down        = "DOWN"
)

// Topic implements Event.
func (c NodeChange) Topic() Topics {
	if c.Change == Up || c.Change == Down {
		return TopicStatus
	}
	return TopicTopology
}

func (c NodeChange) appendChange(b []byte) []byte {
	return appendInt(appendAddress(appendString(b, c.Change), c.Address.Addr()), int(c.Address.Port()))
}

func appendAddress(b []byte, a netip.Addr) []byte {
	if !a.IsValid() {
		a = netip.IPv4Unspecified()
	}
	ip := a.Unmap().AsSlice()
	return append(append(b, byte(len(ip))), ip...)
}

// Topic implements Event.
func (*SchemaChange) Topic() Topics { return TopicSchema }

func (c *SchemaChange) appendChange(b []byte) []byte {
	b = appendString(appendString(appendString(b, c.Change), c.Target), c.Keyspace)
	if c.Target != TargetKeyspace {
		b = appendString(b, c.Name)
	}
	return b
}

// AppendEvent appends the frame of an event.
func AppendEvent(b []byte, version int, e Event) []byte {
	frame := Reply{Version: version, Stream: EventStream}.begin(b, OpEvent)
	return endFrame(e.appendChange(appendString(frame, topicNames[e.Topic()])), len(b))
}

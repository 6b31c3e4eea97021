package wire

import (
	"maps"
	"slices"
)

// Message is what a client sends: a *Request, Options, Startup, AuthResponse,
// or the Topics that it registers for.
type Message interface {
	appendBody(b []byte, version int) ([]byte, Opcode)
}

// AppendMessage appends the frame of a client's message.
func AppendMessage(b []byte, version int, stream int16, m Message) []byte {
	frame, op := m.appendBody(Header{Version: version, Stream: stream}.Append(b), version)
	frame[len(b)+4] = byte(op)
	return endFrame(frame, len(b))
}

// Options asks what STARTUP may say.
type Options struct{}

func (Options) appendBody(b []byte, _ int) ([]byte, Opcode) { return b, OpOptions }

// Startup begins a connection.
type Startup map[string]string

func (s Startup) appendBody(b []byte, _ int) ([]byte, Opcode) {
	b = appendShort(b, len(s))
	for _, key := range slices.Sorted(maps.Keys(s)) {
		b = appendString(appendString(b, key), s[key])
	}
	return b, OpStartup
}

// AuthResponse is a token of SASL.
type AuthResponse []byte

func (a AuthResponse) appendBody(b []byte, _ int) ([]byte, Opcode) {
	return appendBytes(b, a), OpAuthResponse
}

func (t Topics) appendBody(b []byte, _ int) ([]byte, Opcode) {
	var names []string
	for topic := TopicTopology; topic <= TopicSchema; topic <<= 1 {
		if t&topic != 0 {
			names = append(names, topicNames[topic])
		}
	}
	return appendStrings(b, names), OpRegister
}

func (r *Request) appendBody(b []byte, version int) ([]byte, Opcode) {
	if r.Op == OpBatch {
		b = appendShort(append(b, byte(r.BatchKind)), len(r.Batch))
		for _, s := range r.Batch {
			b = appendValues(s.appendName(append(b, byte(flagIf(s.ID != nil, 1)))), nil, s.Values)
		}
	} else {
		b = r.appendName(b)
	}
	if r.Op == OpExecute && version >= V5 {
		b = appendShortBytes(b, r.MetadataID)
	}
	switch {
	case r.Op != OpPrepare:
		b = r.appendParameters(b, version)
	case version >= V5 && len(r.Keyspace) > 0:
		b = appendShortBytes(appendInt(b, prepareWithKeyspace), r.Keyspace)
	case version >= V5:
		b = appendInt(b, 0)
	}
	return b, r.Op
}

// appendName appends the statement's id, or else its text.
func (s *Statement) appendName(b []byte) []byte {
	if s.ID != nil {
		return appendShortBytes(b, s.ID)
	}
	return append(appendInt(b, len(s.Text)), s.Text...)
}

func flagIf(set bool, flag int) int {
	if set {
		return flag
	}
	return 0
}

func appendValues(b []byte, names [][]byte, values []Value) []byte {
	b = appendShort(b, len(values))
	for i, v := range values {
		if len(names) > 0 {
			b = appendShortBytes(b, names[i])
		}
		if v.Unset {
			b = appendInt(b, -2)
		} else {
			b = appendBytes(b, v.Bytes)
		}
	}
	return b
}

func (r *Request) appendParameters(b []byte, version int) []byte {
	flags := flagIf(len(r.Values) > 0, withValues) | flagIf(len(r.Names) > 0, withNames) |
		flagIf(r.SkipMetadata, withSkipMetadata) | flagIf(r.PageSize > 0, withPageSize) | flagIf(r.PagingState != nil, withPagingState) |
		flagIf(r.Serial == LocalSerial, withSerial) | flagIf(r.HasTimestamp, withTimestamp)
	b = appendShort(b, int(r.Consistency))
	if version >= V5 {
		flags |= flagIf(len(r.Keyspace) > 0, withKeyspace) | flagIf(r.HasNow, withNow)
		b = appendInt(b, flags)
	} else {
		b = append(b, byte(flags))
	}
	if flags&withValues != 0 {
		b = appendValues(b, r.Names, r.Values)
	}
	if flags&withPageSize != 0 {
		b = appendInt(b, r.PageSize)
	}
	if flags&withPagingState != 0 {
		b = appendBytes(b, r.PagingState)
	}
	if flags&withSerial != 0 {
		b = appendShort(b, int(r.Serial))
	}
	if flags&withTimestamp != 0 {
		b = appendInt(appendInt(b, int(r.Timestamp>>32)), int(r.Timestamp))
	}
	if flags&withKeyspace != 0 {
		b = appendShortBytes(b, r.Keyspace)
	}
	if flags&withNow != 0 {
		b = appendInt(b, int(r.Now))
	}
	return b
}

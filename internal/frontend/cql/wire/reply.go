package wire

import (
	"maps"
	"slices"
)

// Reply makes the frame that answers a request. Each method appends a whole one.
type Reply struct {
	Version  int
	Stream   int16
	Warnings []string
}

func (r Reply) begin(b []byte, op Opcode) []byte {
	h := Header{Version: r.Version, Response: true, Stream: r.Stream, Op: op}
	if len(r.Warnings) == 0 || r.Version == V3 { // version 3 has no warnings
		return h.Append(b)
	}
	h.Flags = FlagWarnings
	return appendStrings(h.Append(b), r.Warnings)
}

// AppendReady answers a STARTUP that needs no login, and a REGISTER.
func (r Reply) AppendReady(b []byte) []byte { return endFrame(r.begin(b, OpReady), len(b)) }

// AppendAuthenticate asks for name and password. Drivers know the way by this class of Cassandra's.
func (r Reply) AppendAuthenticate(b []byte) []byte {
	return endFrame(appendString(r.begin(b, OpAuthenticate), "org.apache.cassandra.auth.PasswordAuthenticator"), len(b))
}

// AppendAuthSuccess accepts a login.
func (r Reply) AppendAuthSuccess(b []byte) []byte {
	return endFrame(appendBytes(r.begin(b, OpAuthSuccess), nil), len(b))
}

// AppendSupported answers OPTIONS.
func (r Reply) AppendSupported(b []byte, options map[string][]string) []byte {
	frame := appendShort(r.begin(b, OpSupported), len(options))
	for _, key := range slices.Sorted(maps.Keys(options)) {
		frame = appendStrings(appendString(frame, key), options[key])
	}
	return endFrame(frame, len(b))
}

// AppendResult answers a statement.
func (r Reply) AppendResult(b []byte, result Result) []byte {
	frame := r.begin(b, OpResult)
	if result == nil {
		return endFrame(appendInt(frame, resultVoid), len(b))
	}
	return endFrame(result.appendTo(frame, r.Version), len(b))
}

// AppendError refuses any request.
func (r Reply) AppendError(b []byte, e *Error) []byte {
	e = e.in(r.Version)
	frame := appendText(appendInt(r.begin(b, OpError), int(e.Code)), e.Message)
	switch e.Code {
	case CodeUnavailable:
		frame = appendInt(appendInt(appendShort(frame, int(e.Consistency)), e.Required), e.Alive)
	case CodeWriteTimeout:
		frame = appendString(e.appendReplicas(frame), string(e.WriteType))
		if e.WriteType == WriteCAS && r.Version >= V5 {
			frame = appendShort(frame, 0) // contentions, which are not counted for each statement
		}
	case CodeWriteFailure:
		failures := 1
		if r.Version >= 5 {
			failures = 0 // from version 5 on their addresses follow, which are not known here
		}
		frame = appendString(appendInt(e.appendReplicas(frame), failures), string(e.WriteType))
	case CodeReadTimeout:
		present := byte(0)
		if e.DataPresent {
			present = 1
		}
		frame = append(e.appendReplicas(frame), present)
	case CodeFunctionFailure:
		frame = appendStrings(appendString(appendString(frame, e.Keyspace), e.Function), e.Arguments)
	case CodeAlreadyExists:
		frame = appendString(appendString(frame, e.Keyspace), e.Table)
	case CodeUnprepared:
		frame = appendShortBytes(frame, e.ID)
	}
	return endFrame(frame, len(b))
}

// appendReplicas says how many replicas have answered.
func (e *Error) appendReplicas(b []byte) []byte {
	return appendInt(appendInt(appendShort(b, int(e.Consistency)), e.Received), e.Required)
}

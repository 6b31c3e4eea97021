package wire

// Opcode is the kind of a message.
type Opcode byte

// The messages of the protocol.
const (
	OpError        Opcode = 0x00
	OpStartup      Opcode = 0x01
	OpReady        Opcode = 0x02
	OpAuthenticate Opcode = 0x03
	OpOptions      Opcode = 0x05
	OpSupported    Opcode = 0x06
	OpQuery        Opcode = 0x07
	OpResult       Opcode = 0x08
	OpPrepare      Opcode = 0x09
	OpExecute      Opcode = 0x0A
	OpRegister     Opcode = 0x0B
	OpEvent        Opcode = 0x0C
	OpBatch        Opcode = 0x0D
	OpAuthResponse Opcode = 0x0F
	OpAuthSuccess  Opcode = 0x10
)

// Value is what a client binds to a marker.
type Value struct {
	Bytes []byte // nil if null or unset
	Unset bool
}

// Statement is a statement's text or its prepared id, and its values.
type Statement struct {
	Text   []byte // valid UTF-8
	ID     []byte // nil if the statement comes as text
	Values []Value
}

// BatchKind is the kind of a batch.
type BatchKind byte

// The kinds of batches.
const (
	BatchLogged BatchKind = iota
	BatchUnlogged
	BatchCounter
)

// Request is a QUERY, PREPARE, EXECUTE or BATCH. Its bytes are those of the
// frame, which are used again once it is answered: who keeps any must copy them.
type Request struct {
	Op         Opcode
	Statement           // of all but a BATCH
	Names      [][]byte // of the values; empty if they go by position
	MetadataID []byte   // EXECUTE in version 5: the result's columns as the client knows them

	BatchKind BatchKind
	Batch     []Statement

	Consistency  Consistency
	Serial       Consistency // for conditions; Serial if the client names none
	SkipMetadata bool
	PageSize     int    // 0: no pages
	PagingState  []byte // nil: the first page
	Keyspace     []byte // version 5: if not empty, it stands for the connection's
	HasTimestamp bool
	Timestamp    int64 // the client's default, in microseconds
	Clamped      bool  // the server has lowered Timestamp, which was too far ahead
	HasNow       bool
	Now          int32 // version 5: the second that the client wants taken for the present

	// Traceparent and RequestID are the entries of the custom payload that can name the request in a log.
	Traceparent, RequestID []byte

	values []Value // of all statements
}

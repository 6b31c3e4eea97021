package node

import (
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// readManyMethod carries the reads of many partitions.
var readManyMethod = transport.Method[wire.ReadManyRequest, wire.ReadManyAnswer]{
	Kind: 7, Name: "read",
	RequestSize: wire.ReadManyRequestSize, AppendRequest: wire.AppendReadManyRequest, DecodeRequest: wire.DecodeReadManyRequest,
	EncodeResponse: func(a wire.ReadManyAnswer) []byte { return a },
	DecodeResponse: func(b []byte) (wire.ReadManyAnswer, error) { return b, nil },
}

package node

import (
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/peer/transport"
)

// queryMethod carries the calls of a query's rounds.
var queryMethod = transport.Method[round.Call, round.Reply]{
	Kind: 8, Name: "scan", Queues: true,
	AppendRequest: round.AppendCall, DecodeRequest: round.DecodeCall,
	EncodeResponse: round.EncodeReply, DecodeResponse: round.DecodeReply,
}

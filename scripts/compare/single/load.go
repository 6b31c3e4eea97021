package single

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
)

// operation is what a request does. Writes wait for a synced majority.
type operation string

const (
	getAtOne    operation = "get at one"
	getAtQuorum operation = "get at quorum"
	put         operation = "put"
	appendEvent operation = "append"
)

func (op operation) writes() bool { return op == put || op == appendEvent }

// protocol is how a load reaches Dunlin. The other systems always get their own Go clients.
type protocol string

const (
	goClient     protocol = "Go client"
	pythonClient protocol = "Python client"
	nodeClient   protocol = "Node client"
	plainHTTP    protocol = "HTTP"
	cql          protocol = "CQL"
)

func (p protocol) isLibrary() bool { return p == pythonClient || p == nodeClient }

// clients is how many client objects or CQL connections the callers share.
const clients = 6

// streams is how many streams get the appends.
const streams = 2000

type load struct {
	op       operation
	protocol protocol
	callers  int
	rate     float64 // requests a second; 0: the top rate
}

// allLoads has the reads first, before writes can leave work behind.
func allLoads() (all []load) {
	ways := []load{
		{protocol: goClient, callers: 256},
		{protocol: goClient, callers: 64},
		{protocol: pythonClient, callers: 256},
		{protocol: pythonClient, callers: 64},
		{protocol: nodeClient, callers: 256},
		{protocol: nodeClient, callers: 64},
		{protocol: plainHTTP, callers: 64},
		{protocol: plainHTTP, callers: 64, rate: 2000},
		{protocol: plainHTTP, callers: 1},
		{protocol: cql, callers: 64},
	}
	for _, op := range []operation{getAtOne, getAtQuorum, put, appendEvent} {
		for _, l := range ways {
			l.op = op
			all = append(all, l)
		}
	}
	return all
}

func (l load) name() string {
	switch {
	case l.rate > 0:
		return fmt.Sprintf("%s, %s, %.0f a second", l.op, l.protocol, l.rate)
	case l.callers == 1:
		return fmt.Sprintf("%s, %s, one caller", l.op, l.protocol)
	}
	return fmt.Sprintf("%s, %s, %d callers", l.op, l.protocol, l.callers)
}

func loadHelp() string {
	var names []string
	for _, l := range allLoads() {
		names = append(names, "  "+l.name())
	}
	return strings.Join(names, "\n")
}

// request is one call of an operation.
type request struct {
	caller int
	name   string // of the key or the stream
	data   []byte // of a write: a log event in JSON
}

// sender makes a request, and fails if a read finds nothing.
type sender func(context.Context, request) error

// written numbers the data of all writes, so that no system gets the same twice.
var written atomic.Int64

// newRequest makes a request for one of the keys or streams.
func newRequest(op operation, caller, number int) request {
	r := request{caller: caller, name: "k" + strconv.Itoa(number)}
	if op.writes() {
		r.data, _ = eventgen.Logs{Seed: 1}.AppendDataIn(make([]byte, 0, 384), written.Add(1), number%streams)
	}
	return r
}

// names returns how many keys or streams the load uses.
func (l load) names(keys int) int {
	if l.op == appendEvent {
		return streams
	}
	return keys
}

// randomRequest draws the key or the stream.
func (l load) randomRequest(caller, keys int) request {
	return newRequest(l.op, caller, rand.IntN(l.names(keys)))
}

// fill writes each key, if a load reads.
func fill(ctx context.Context, o *options, systems []*system, loads []load) error {
	reads := slices.DeleteFunc(slices.Clone(loads), func(l load) bool { return l.op.writes() })
	if len(reads) == 0 {
		return nil
	}
	for _, s := range systems {
		puts := []sender{s.senders[goClient][put]}
		if s.senders[cql] != nil && slices.ContainsFunc(reads, func(l load) bool { return l.protocol == cql }) {
			puts = append(puts, s.senders[cql][put]) // it has a table of its own
		}
		for _, send := range puts {
			err := loop.Each(ctx, 256, int64(o.keys), func(ctx context.Context, caller int, key int64) error {
				return send(ctx, newRequest(put, caller, int(key)))
			})
			if err != nil {
				return fmt.Errorf("fill %s: %w", s.name, err)
			}
		}
	}
	return nil
}

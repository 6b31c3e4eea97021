package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/cql/driver"
	"github.com/dunlindb/dunlin/cql/wire"
	"github.com/dunlindb/dunlin/internal/measure/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/token"
)

// postRouted writes as a token-aware client would: each node gets full batches of the events whose
// first replica that node is. The Go client does not work this way, and this load shows why (ADR 63).
func postRouted(ctx context.Context, c *cluster, s *schedule) ([]float64, error) {
	r := router{owners: c.owners, open: make([]routedBatch, len(c.Hosts))}
	_, err := s.run(ctx, func(ctx context.Context, first int64) error {
		return postAll(ctx, c, r.add(first))
	})
	if err != nil {
		return nil, err
	}
	return nil, postAll(ctx, c, slices.DeleteFunc(r.open, func(b routedBatch) bool { return b.events == 0 }))
}

func postAll(ctx context.Context, c *cluster, batches []routedBatch) error {
	return loop.Each(ctx, len(batches), int64(len(batches)), func(ctx context.Context, _ int, i int64) error {
		return postLines(ctx, c.URLs()[batches[i].node], batches[i].lines)
	})
}

// router collects a batch for each node.
type router struct {
	owners []int

	mu   sync.Mutex
	open []routedBatch // by node
}

type routedBatch struct {
	node, events int
	lines        []byte
}

// add takes batchSize events, and returns the batches that those have filled.
func (r *router) add(first int64) (full []routedBatch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for n := first; n < first+batchSize; n++ {
		node := r.owners[token.Of(eventgen.AppendStreamName(nil, logs.Stream(n))).Range()]
		b := &r.open[node]
		b.node = node
		b.lines = logs.AppendLine(b.lines, n, time.Now())
		b.events++
		if b.events == batchSize {
			full = append(full, *b)
			*b = routedBatch{}
		}
	}
	return full
}

// readOwners returns the index of the host that owns each range, as a CQL driver learns that.
func readOwners(ctx context.Context, hosts []string) (owners []int, err error) {
	nodes := map[token.Token]int{}
	for node, host := range hosts {
		tokens, err := readTokens(ctx, host)
		if err != nil {
			return nil, fmt.Errorf("read the tokens of %s: %w", host, err)
		}
		for _, text := range tokens {
			t, err := text.Int64()
			if err != nil {
				return nil, err
			}
			nodes[token.Token(t)] = node
		}
	}
	for _, last := range slices.Sorted(maps.Keys(nodes)) {
		for len(owners) <= int(last.Range()) {
			owners = append(owners, nodes[last])
		}
	}
	if len(owners) != token.Ranges {
		return nil, fmt.Errorf("the nodes' tokens cover %d of %d ranges", len(owners), token.Ranges)
	}
	return owners, nil
}

func readTokens(ctx context.Context, host string) (tokens []json.Number, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", host+":9042")
	if err != nil {
		return nil, err
	}
	conn, err := driver.Connect(ctx, socket, driver.Options{})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	response, err := conn.Do(ctx, driver.Query("SELECT toJson(tokens) FROM system.local"))
	if err != nil {
		return nil, err
	}
	rows, ok := response.Result.(*wire.Rows)
	if !ok || rows.Len() != 1 {
		return nil, fmt.Errorf("the result is a %T, and should be one row", response.Result)
	}
	err = json.Unmarshal(rows.Row(0)[0], &tokens)
	return tokens, err
}

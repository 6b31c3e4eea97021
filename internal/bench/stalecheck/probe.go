package stalecheck

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/input/cqlname"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// OwnTable is the table that probes use outside the built-in keyspace. It is created if need be,
// and stays: a drop would break a check that runs at the same time.
const OwnTable = "dunlin_staleness_check"

const (
	// keyTTL is long enough for no clock within the skew to expire a key before it is read.
	keyTTL       = 5 * time.Minute
	probeTimeout = 30 * time.Second
)

var consistencies = map[string]wire.Consistency{
	"one": wire.One, "two": wire.Two, "quorum": wire.Quorum, "all": wire.All,
	"local_quorum": wire.LocalQuorum, "each_quorum": wire.EachQuorum,
}

// prober sends the probes of one run.
type prober struct {
	nodes          []Node
	table          string
	create         string // empty for the built-in table
	insert, lookup string
	bucket         []byte // no other run has it
}

// probe is one write, and one read of it.
type probe struct {
	number         int
	pair           int // in the run's pairs
	w, r           string
	writer, reader int
	delay          time.Duration // planned, and then as it was

	readLatency time.Duration
	stale       bool
	err         error
}

func newProber(nodes []Node, keyspace string) *prober {
	name := "kv"
	if keyspace != schema.BuiltinKeyspace {
		name = OwnTable
	}
	quoted := `"` + strings.ReplaceAll(keyspace, `"`, `""`) + `".` + name
	p := &prober{
		nodes:  nodes,
		table:  keyspace + "." + name,
		insert: fmt.Sprintf("INSERT INTO %s (bucket, key, value) VALUES (?, ?, 0x01) USING TTL %d", quoted, keyTTL/time.Second),
		lookup: "SELECT value FROM " + quoted + " WHERE bucket = ? AND key = ?",
		bucket: []byte("dunlin-advise-" + rand.Text()),
	}
	if name == OwnTable {
		p.create = "CREATE TABLE IF NOT EXISTS " + quoted + " (bucket text, key text, value blob, PRIMARY KEY ((bucket, key)))"
	}
	return p
}

// prepare sends one probe through each node, so that a missing permission is one denial in the
// audit log and not hundreds. It creates the table only where that is unknown: a user who may not
// change the schema can use one that exists.
func (p *prober) prepare(ctx context.Context) error {
	for node := range p.nodes {
		trial := probe{number: -1, w: "one", r: "one", writer: node, reader: node}
		err := p.send(ctx, &trial)
		if p.create != "" && hasCode(err, wire.CodeInvalid) {
			if err := p.define(ctx, node); err != nil {
				return fmt.Errorf("create the table %s: %w", p.table, err)
			}
			err = p.send(ctx, &trial)
		}
		switch {
		case hasCode(err, wire.CodeUnauthorized):
			return fmt.Errorf("%w (dunlin user grant NAME --read table:%s --write table:%[2]s)", err, cqlname.Argument(p.table))
		case hasCode(err, wire.CodeInvalid):
			return err
		}
		// Any other error may pass, as a timeout does. If it does not, the run reports it.
	}
	return nil
}

func hasCode(err error, code wire.Code) bool {
	refusal, ok := errors.AsType[*wire.Error](err)
	return ok && refusal.Code == code
}

func (p *prober) define(ctx context.Context, node int) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, err := p.nodes[node].Conn.Do(ctx, driver.Query(p.create))
	return err
}

// send fills in a probe's outcome.
func (p *prober) send(ctx context.Context, x *probe) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	key := []byte(strconv.Itoa(x.number))
	if _, err := p.query(ctx, x.writer, p.insert, x.w, key); err != nil {
		return fmt.Errorf("write at %s through %s: %w", x.w, p.nodes[x.writer].Address, err)
	}
	acknowledged := time.Now()
	if err := conc.Sleep(ctx, x.delay); err != nil {
		return err
	}
	began := time.Now()
	response, err := p.query(ctx, x.reader, p.lookup, x.r, key)
	if err != nil {
		return fmt.Errorf("read at %s through %s: %w", x.r, p.nodes[x.reader].Address, err)
	}
	rows, ok := response.Result.(*wire.Rows)
	if !ok {
		return errors.New("the response to a read has no rows")
	}
	x.delay = began.Sub(acknowledged)
	x.readLatency = time.Since(began)
	x.stale = rows.Len() == 0
	return nil
}

func (p *prober) query(ctx context.Context, node int, statement, level string, key []byte) (wire.Response, error) {
	consistency, ok := consistencies[level]
	if !ok {
		return wire.Response{}, errors.New("this release does not know the level")
	}
	request := driver.Query(statement, p.bucket, key)
	request.Consistency = consistency
	return p.nodes[node].Conn.Do(ctx, request)
}

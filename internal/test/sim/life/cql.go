package life

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/test/sim"
)

// statement is a CQL request before it is sent.
type statement struct {
	text      string
	level     level
	pageSize  int
	to        *machine  // nil: any node that is in service
	began     time.Time // by the process's clock
	ddl       bool
	needsAll  bool // replicas, at any level
	partition partitionKey
}

// result is what a statement has got. Its status is the one that HTTP would have, so that one set of
// rules judges both protocols.
type result struct {
	statement
	status int
	rows   [][]string
	err    error
	took   time.Duration
}

func (r *result) String() string {
	return fmt.Sprintf("%.400s at %s: %d rows, %v", r.text, r.level.name, len(r.rows), r.err)
}

func consistency(name string) wire.Consistency {
	return map[string]wire.Consistency{
		"any": wire.Any, "one": wire.One, "local_one": wire.LocalOne, "quorum": wire.Quorum, "local_quorum": wire.LocalQuorum,
		"each_quorum": wire.EachQuorum, "all": wire.All, "serial": wire.Serial,
	}[name]
}

// execute runs a statement on a connection of its own, with any version of the protocol.
func (w *world) execute(s statement) *result {
	if s.to == nil {
		s.to = w.anyNode()
	}
	s.began = time.Now()
	r := &result{statement: s, err: errNoNode}
	if s.to == nil {
		w.count(w.demandOfStatement(s))
		return r
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestPatience)
	defer cancel()
	r.rows, r.err = w.converse(ctx, s)
	r.took = time.Since(s.began)
	r.status = statusOf(r.err)
	w.sent += len(s.text)
	w.count(w.demandOfStatement(s))
	w.note("  machine %d: %s", s.to.index, r)
	w.afterWrite(r.status > 0 && r.status < 500)
	return r
}

func (w *world) converse(ctx context.Context, s statement) (rows [][]string, err error) {
	socket, err := dial(ctx, w.host, w.address(s.to, sim.CQLPort))
	if err != nil {
		return nil, err
	}
	conn, err := driver.Connect(ctx, socket, driver.Options{Version: 3 + w.route.IntN(3), User: operatorName, Password: w.secret})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	request := driver.Query(s.text)
	if w.route.IntN(3) == 0 {
		prepared, err := conn.Prepare(ctx, s.text)
		if err != nil {
			return nil, err
		}
		request = driver.Execute(prepared)
		request.SkipMetadata = false
	}
	request.Consistency = consistency(s.level.name)
	request.PageSize = s.pageSize
	for response, err := range conn.Pages(ctx, request) {
		if err != nil {
			return nil, err
		}
		if page, ok := response.Result.(*wire.Rows); ok {
			rows = append(rows, textOf(page)...)
		}
	}
	return rows, nil
}

// textOf writes text as it is, and times and counters as integers.
func textOf(page *wire.Rows) (rows [][]string) {
	for values := range slices.Chunk(page.Values, len(page.Columns)) {
		row := make([]string, len(values))
		for i, v := range values {
			switch t := page.Columns[i].Type; {
			case v == nil:
			case t.Kind == types.KindText:
				row[i] = string(v)
			case len(v) == 8:
				row[i] = strconv.FormatInt(int64(binary.BigEndian.Uint64(v)), 10)
			default:
				row[i] = string(t.AppendLiteral(nil, v))
			}
		}
		rows = append(rows, row)
	}
	return rows
}

func statusOf(err error) int {
	var refusal *wire.Error
	switch {
	case err == nil:
		return http.StatusOK
	case !errors.As(err, &refusal):
		return 0
	}
	switch refusal.Code {
	case wire.CodeUnavailable, wire.CodeOverloaded, wire.CodeBootstrapping, wire.CodeUnprepared,
		wire.CodeReadTimeout, wire.CodeWriteTimeout, wire.CodeWriteFailure:
		return http.StatusServiceUnavailable
	case wire.CodeServer:
		return http.StatusInternalServerError
	}
	return http.StatusBadRequest
}

// succeeded is expect for a valid statement.
func (w *world) succeeded(r *result) bool {
	if r.err != nil {
		w.explain(failure{demand: w.demandOfStatement(r.statement), status: r.status, took: r.took, text: r.String()})
	}
	return r.err == nil
}

func (w *world) demandOfStatement(s statement) demand {
	d := demand{through: s.to, began: s.began, partition: s.partition, replicas: max(s.level.replicas, 1)}
	switch {
	case s.ddl:
		d.replicas = wholeCluster
	case s.needsAll:
		d.replicas = w.settings.Replicas
	case strings.HasPrefix(s.text, "BEGIN BATCH"): // the batch log needs a second node at any level
		d.replicas = max(d.replicas, w.settings.quorum())
	case strings.HasPrefix(s.text, "UPDATE "+countersTable):
		d.increments = true
	case strings.HasPrefix(s.text, "SELECT"):
		d.reads = s.level.name != "serial"
		d.widened = w.widens(s.level)
	}
	return d
}

// promiseOf returns what the response to a valid write promises.
func (w *world) promiseOf(r *result, t *table) promise {
	if !w.succeeded(r) {
		return promise{}
	}
	return t.promiseOf(r.level.replicas)
}

// promiseOf returns what a successful write to so many replicas promises. In a sloppy table, any of
// them may be a hint.
func (t *table) promiseOf(replicas int) promise {
	if t.sloppy {
		return promise{acknowledged: true}
	}
	return promise{acknowledged: true, copies: replicas}
}

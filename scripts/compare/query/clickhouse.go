package query

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/chdb"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// clickHouse keeps each event's JSON as one text, and has no index but its sort order.
// It serves one goroutine.
type clickHouse struct {
	db  *chdb.DB
	dir string
}

func startClickHouse(ctx context.Context, dir string) (system, error) {
	db, err := chdb.Open(ctx, ".", filepath.Join(dir, "data"))
	if err != nil {
		return nil, err
	}
	c := clickHouse{db, dir}
	err = c.run("CREATE DATABASE IF NOT EXISTS logs", `CREATE TABLE IF NOT EXISTS logs.events (stream LowCardinality(String),
		time DateTime64(3, 'UTC') CODEC(Delta, LZ4), type LowCardinality(String), data String) ENGINE MergeTree ORDER BY (stream, time)`)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return c, nil
}

func (c clickHouse) run(statements ...string) error {
	for _, sql := range statements {
		if _, err := c.db.Query(sql); err != nil {
			return err
		}
	}
	return nil
}

// number runs a query that returns one integer.
func (c clickHouse) number(sql string) (int64, error) {
	result, err := c.db.Query(sql)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(result.Rows[0][0], 10, 64)
}

func (c clickHouse) cpu() time.Duration { return servers.ProcessCPU(c.db.PID()) }

func (c clickHouse) stop() {
	if err := c.db.Close(); err != nil {
		log.Print("stop ClickHouse: ", err)
	}
}

func (c clickHouse) insert(_ context.Context, lines []byte) error {
	file := filepath.Join(c.dir, "batch.ndjson")
	if err := os.WriteFile(file, lines, 0o600); err != nil {
		return err
	}
	quoted := strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(file)
	err := c.run(`INSERT INTO logs.events SELECT * FROM file('` + quoted + `', JSONEachRow,
		'stream String, time DateTime64(3, \'UTC\'), type String, data String')
		SETTINGS max_threads = 1, input_format_parallel_parsing = 0, date_time_input_format = 'best_effort'`)
	return errors.Join(err, os.Remove(file))
}

func (c clickHouse) busy(context.Context) (bool, error) {
	merges, err := c.number("SELECT count() FROM system.merges")
	return merges > 0, err
}

func (c clickHouse) diskBytes() (int64, error) { return c.tableBytes("events") }

func (c clickHouse) tableBytes(table string) (int64, error) {
	return c.number("SELECT sum(bytes_on_disk) FROM system.parts WHERE active AND database = 'logs' AND table = '" + table + "'")
}

// zstdBytes returns the size of the events as one part with ZSTD, which Dunlin uses too.
func (c clickHouse) zstdBytes() (int64, error) {
	err := c.run(`CREATE TABLE logs.zstd (stream LowCardinality(String) CODEC(ZSTD(3)), time DateTime64(3, 'UTC') CODEC(Delta, ZSTD(3)),
		type LowCardinality(String) CODEC(ZSTD(3)), data String CODEC(ZSTD(3))) ENGINE MergeTree ORDER BY (stream, time)`,
		"INSERT INTO logs.zstd SELECT * FROM logs.events", "OPTIMIZE TABLE logs.zstd FINAL")
	if err != nil {
		return 0, err
	}
	size, err := c.tableBytes("zstd")
	return size, errors.Join(err, c.run("DROP TABLE logs.zstd SYNC"))
}

func (c clickHouse) ask(_ context.Context, q question) (answer, error) {
	from := fmt.Sprintf(" FROM logs.events WHERE time >= toDateTime64(%d, 3) AND time < toDateTime64(%d, 3) AND %s", q.from.Unix(), end.Unix(), q.filter.sql)
	sql := "SELECT toUnixTimestamp(toStartOfMinute(time)) * 1000 AS minute, type, count()" + from + " GROUP BY minute, type"
	switch q.form {
	case page:
		sql = fmt.Sprint("SELECT toUnixTimestamp64Milli(time), stream, data, type", from, " ORDER BY time DESC LIMIT ", pageSize)
	case byStatus:
		sql = "SELECT 0, JSONExtractRaw(data, 'status') AS status, count()" + from + " GROUP BY status"
	}
	// The cache would remember which granules match, and so be an index from the second turn on.
	result, err := c.db.Query(sql + " SETTINGS max_threads = 1, use_query_condition_cache = 0")
	if err != nil {
		return nil, err
	}
	a := answer{}
	for _, row := range result.Rows {
		ms, err := strconv.ParseInt(row[0], 10, 64)
		if err != nil {
			return nil, err
		}
		if q.form == page {
			a.addEvent(ms, row[1], requestID(row[2]))
			continue
		}
		a[entry{ms, row[1]}], err = strconv.ParseInt(row[2], 10, 64)
		if err != nil {
			return nil, err
		}
	}
	return a, nil
}

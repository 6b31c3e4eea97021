package life

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

// The tables of a life. Those of CQL all have a partition key k and a value v.
const (
	eventsTable   = "dunlin.events"
	valuesTable   = "dunlin.kv"
	readingsTable = "life.readings" // windows of an hour; a row's key is its time in milliseconds
	itemsTable    = "life.items"    // an index and a collection
	countersTable = "life.counters" // each increment adds a bit of its own, which is a row of the model
)

func definition(name string) string {
	return "CREATE TABLE IF NOT EXISTS " + name + map[string]string{
		readingsTable: " (k text, c timestamp, v text, PRIMARY KEY (k, c)) WITH windows = {'width': '1h'}",
		itemsTable:    " (k text, c bigint, v text, tag text, notes set<int>, PRIMARY KEY (k, c))",
		countersTable: " (k text PRIMARY KEY, v counter)",
	}[name]
}

func cqlTables() []string { return []string{readingsTable, itemsTable, countersTable} }

func allTables() []string { return append(cqlTables(), eventsTable, valuesTable) }

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

func (w *world) drawPartition() string { return oneOf(w.draw, "p1", "p2", "p3", "p4", "it's *") }

// drawClustering draws from few values, so that rows are overwritten.
func (w *world) drawClustering(t *table) int64 {
	if t.window == 0 {
		return w.draw.Int64N(12) - 2
	}
	age := time.Duration(w.draw.IntN(16)) * 20 * time.Minute
	if w.chance(10) {
		age = oneOf(w.draw, 30*day, 400*day, -time.Hour)
	}
	return w.now().Truncate(20 * time.Minute).Add(-age).UnixMilli()
}

// cqlRow returns the model of a row of readings or items.
func cqlRow(t *table, partition string, clustering int64) *row {
	r := t.row(partition, strconv.FormatInt(clustering, 10))
	r.at = instant(time.UnixMilli(clustering).UTC())
	return r
}

// tagOf is the indexed column of an item. It follows from the value, so the model need not keep it.
func tagOf(marker string) string { return strconv.Itoa(int(marker[0]) % 3) }

func (w *world) insert(t *table, partition string, clustering int64, marker string) string {
	if t.name == readingsTable {
		return fmt.Sprintf("INSERT INTO %s (k, c, v) VALUES (%s, %d, '%s')", t.name, quote(partition), clustering, marker)
	}
	return fmt.Sprintf("INSERT INTO %s (k, c, v, tag, notes) VALUES (%s, %d, '%s', '%s', {%d})",
		t.name, quote(partition), clustering, marker, tagOf(marker), w.draw.IntN(9))
}

// writeRows inserts a row, or a batch of rows in several partitions.
func (w *world) writeRows() {
	t := w.tables[oneOf(w.draw, readingsTable, itemsTable)]
	ttl := w.drawRowTTL()
	w.insertRows(t, ttl, oneOf(w.draw, 1, 1, 3, 8), func() (string, int64) { return w.drawPartition(), w.drawClustering(t) })
}

func (w *world) drawRowTTL() time.Duration {
	if w.chance(5) {
		return oneOf(w.draw, 20*time.Second, 3*time.Minute)
	}
	return 0
}

// insertRows writes so many rows with one statement. next returns the key of each.
func (w *world) insertRows(t *table, ttl time.Duration, count int, next func() (partition string, clustering int64)) {
	markers := map[*row]string{}
	var inserts []string
	var only partitionKey
	for range count {
		partition, clustering := next()
		r := cqlRow(t, partition, clustering)
		if markers[r] == "" { // the writes of a batch have one timestamp
			only = keyOf(t.name, partition)
			markers[r] = randomText(w.draw, markerLength)
			inserts = append(inserts, fmt.Sprintf("%s USING TTL %d", w.insert(t, partition, clustering, markers[r]), ttl/time.Second))
		}
	}
	text := inserts[0]
	if len(inserts) > 1 {
		text = oneOf(w.draw, "BEGIN BATCH ", "BEGIN UNLOGGED BATCH ") + strings.Join(inserts, "; ") + "; APPLY BATCH"
		only = partitionKey{}
	}
	began := w.now()
	got := w.execute(statement{text: text, level: w.drawLevel(), partition: only})
	if w.refusedAsTooOld(got, t, markers) {
		return
	}
	p := w.promiseOf(got, t)
	for r, marker := range markers {
		v := w.version(marker, p)
		if ttl > 0 {
			v.expires = began.Add(ttl)
		}
		r.versions = append(r.versions, v)
	}
}

// refusedAsTooOld reports whether retention justifies that a write of some rows is invalid.
func (w *world) refusedAsTooOld(got *result, t *table, rows map[*row]string) bool {
	t.age(w.now())
	for r := range rows {
		if got.status == http.StatusBadRequest && r.at.from.Before(t.cutoff) {
			w.happened("refusal by retention")
			return true
		}
	}
	return false
}

func (w *world) writeRowIf() {
	t := w.tables[itemsTable]
	partition, clustering := w.drawPartition(), w.drawClustering(t)
	marker := randomText(w.draw, markerLength)
	text := w.insert(t, partition, clustering, marker) + " IF NOT EXISTS"
	needsExisting := w.chance(2)
	if needsExisting {
		marker = ""
		text = fmt.Sprintf("DELETE FROM %s WHERE k = %s AND c = %d IF EXISTS", t.name, quote(partition), clustering)
	}
	began := w.now()
	got := w.execute(statement{text: text, level: w.quorum(), partition: keyOf(t.name, partition)})
	r := cqlRow(t, partition, clustering)
	p := promise{}
	if w.succeeded(got) {
		applied := got.rows[0][0] == "true"
		by := w.reader(w.settings.quorum(), began)
		w.checkCondition(applied == needsExisting, r.mayExist(by), r.mayShow("", by), got.String())
		if !applied {
			return
		}
		p = promise{acknowledged: true, copies: w.settings.quorum()}
	}
	r.versions = append(r.versions, w.version(marker, p))
}

// drawSlice returns a restriction to a row, a range or all of a partition, and the rows that it covers.
func (w *world) drawSlice(t *table) (string, func(string, *row) coverage) {
	from := w.drawClustering(t)
	switch w.draw.IntN(5) {
	case 0:
		return "", everyRow
	case 1:
		return fmt.Sprintf(" AND c < %d", from), between(time.Time{}, time.UnixMilli(from))
	case 2:
		before := max(from+1, w.drawClustering(t))
		return fmt.Sprintf(" AND c >= %d AND c < %d", from, before), between(time.UnixMilli(from), time.UnixMilli(before))
	}
	return fmt.Sprintf(" AND c = %d", from), onlyRow(strconv.FormatInt(from, 10))
}

func (w *world) deleteRows() {
	t := w.table(oneOf(w.draw, readingsTable, itemsTable))
	partition := w.drawPartition()
	slice, covers := w.drawSlice(t)
	text := fmt.Sprintf("DELETE FROM %s WHERE k = %s%s", t.name, quote(partition), slice)
	got := w.execute(statement{text: text, level: w.drawLevel(), partition: keyOf(t.name, partition)})
	t.age(w.now())
	var clustering int64
	_, notOneRow := fmt.Sscanf(slice, " AND c = %d", &clustering)
	if got.status == http.StatusBadRequest && notOneRow == nil && t.window > 0 && time.UnixMilli(clustering).Before(t.cutoff) {
		return
	}
	t.delete(partition, covers, w.version("", w.promiseOf(got, t)))
}

func (w *world) appendByCQL() {
	d := w.newDraft(w.drawStream())
	d.id = event.KeyID(d.time, []byte(d.marker)).String()
	began := w.now()
	text := fmt.Sprintf("INSERT INTO %s (stream, id, data) VALUES (%s, %s, %s)", eventsTable, quote(d.stream), d.id, quote(d.data))
	got := w.execute(statement{text: text, level: w.drawLevel(), partition: keyOf(eventsTable, d.stream)})
	t := w.table(eventsTable)
	if got.status != http.StatusBadRequest || !w.mayBeTooOld(d) {
		w.stored(d, w.promiseOf(got, t), began)
	}
}

func selectAll(t *table) string {
	switch t.name {
	case eventsTable:
		return "SELECT stream, id, data FROM " + t.name
	case countersTable:
		return "SELECT k, v FROM " + t.name
	}
	return "SELECT k, c, v FROM " + t.name
}

// recognizeRows returns the values of a SELECT's rows, by partition and row key.
func (w *world) recognizeRows(t *table, rows [][]string) map[string]map[string]string {
	found := map[string]map[string]string{}
	add := func(partition, key, value string) {
		if found[partition] == nil {
			found[partition] = map[string]string{}
		}
		if found[partition][key] != "" || value == "" {
			w.violate(WrongData, "%s %.40q row %s comes twice, or without its value", t.name, partition, key)
		}
		found[partition][key] = value
	}
	for _, r := range rows {
		switch {
		case t.name == eventsTable && !isModelled(r[0]):
		case t.name == eventsTable:
			key, marker := w.recognize(t, r[0], client.Event{ID: r[1], Data: []byte(r[2])})
			add(r[0], key, marker)
		case t.name == valuesTable:
			add(r[0], r[1], w.recognizeValue(t, r[0], r[1], r[2]))
		case t.name == countersTable:
			sum, _ := strconv.ParseInt(r[1], 10, 64) // textOf has written it
			for bit := range 64 {
				if sum>>bit&1 == 1 {
					add(r[0], strconv.Itoa(bit), counted)
				}
			}
		default:
			add(r[0], r[1], r[2])
		}
	}
	return found
}

func (w *world) readPartition() {
	t := w.tables[oneOf(w.draw, readingsTable, readingsTable, itemsTable, itemsTable, countersTable, eventsTable)]
	partition, key := w.drawPartition(), "k"
	slice, covers := "", everyRow
	s := statement{level: w.drawLevel(), pageSize: oneOf(w.draw, 0, 3, 100)}
	switch t.name {
	case eventsTable:
		partition, key = w.drawStream(), "stream"
		s.pageSize = 1000
	case readingsTable, itemsTable:
		slice, covers = w.drawSlice(t)
		slice += oneOf(w.draw, "", " ORDER BY c DESC")
	}
	if t.name == itemsTable && w.chance(5) {
		s.level = level{"serial", w.settings.quorum()}
	}
	s.text = fmt.Sprintf("%s WHERE %s = %s%s", selectAll(t), key, quote(partition), slice)
	s.partition = keyOf(t.name, partition)
	began := w.now()
	if got := w.execute(s); w.succeeded(got) {
		t.age(w.now())
		w.judge(t, partition, w.recognizeRows(t, got.rows)[partition], covers, w.reader(s.level.replicas, began))
	}
}

func (w *world) scanTable() {
	t := w.tables[oneOf(w.draw, readingsTable, itemsTable, itemsTable, countersTable)]
	s := statement{text: selectAll(t), level: w.drawLevel(), pageSize: oneOf(w.draw, 0, 7, 100)}
	if t.name != itemsTable || w.chance(3) {
		w.checkScan(t, s, everyRow)
		return
	}
	tag := strconv.Itoa(w.draw.IntN(3))
	s.text += " WHERE tag = '" + tag + "' ALLOW FILTERING" // the operator drops the index now and then
	by := w.reader(s.level.replicas, w.now())
	found := w.checkScan(t, s, func(_ string, r *row) coverage {
		for _, v := range r.candidates(by) {
			if v.value == "" || tagOf(v.value) != tag {
				return perhaps
			}
		}
		return inside
	})
	for _, rows := range found {
		for key, marker := range rows {
			if tagOf(marker) != tag {
				w.violate(WrongData, "row %s has another tag than the query: %s", key, s.text)
			}
		}
	}
}

// checkScan runs a scan, judges it, and returns what it has found; nil: it has failed.
func (w *world) checkScan(t *table, s statement, covers func(string, *row) coverage) map[string]map[string]string {
	began := w.now()
	got := w.execute(s)
	if !w.succeeded(got) {
		return nil
	}
	t.age(w.now())
	found := w.recognizeRows(t, got.rows)
	w.judgeTable(t, found, covers, w.reader(s.level.replicas, began))
	return found
}

func (w *world) judgeTable(t *table, found map[string]map[string]string, covers func(string, *row) coverage, by reader) {
	for partition, rows := range found {
		if t.partitions[partition] == nil {
			w.judge(t, partition, rows, covers, by)
		}
	}
	for _, partition := range t.names() {
		w.judge(t, partition, found[partition], covers, by)
	}
}

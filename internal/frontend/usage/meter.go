package usage

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
)

// maxLabels is how many users have series of their own.
const maxLabels = 100

// Values of the label user that are no valid user names.
const (
	anonymousLabel = "(anonymous)" // all clients of an open cluster
	otherLabel     = "(other)"     // all users beyond maxLabels
)

// Lookup returns a user's limit in bytes per second by the present catalog; 0 is no limit.
type Lookup func(user string) (writeRate int64, exists bool)

// The counters that each user has.
const (
	writtenBytes = iota
	writtenRows
	reads
	readRows
	readBytes
	waitSeconds
	refusals
	queryEvents
	querySeconds
	counterCount
)

// Meter has the accounts of a node. It is safe for concurrent use.
type Meter struct {
	lookup   Lookup
	vectors  [counterCount]*prometheus.CounterVec
	accounts sync.Map // of *Account, by user

	mu sync.Mutex // serializes adding and removing accounts
}

// NewMeter registers metrics.
func NewMeter(reg prometheus.Registerer, lookup Lookup) (*Meter, error) {
	set := metric.NewSet(reg, "dunlin_user_")
	byUser := func(name, help string) *prometheus.CounterVec { return set.Counters(name, help, "user") }
	m := &Meter{lookup: lookup, vectors: [counterCount]*prometheus.CounterVec{
		writtenBytes: byUser("written_bytes_total", "Bytes of the rows that a user submitted to this node, with their keys, before compression and replication. Write rate limits count these bytes."),
		writtenRows:  byUser("written_rows_total", "Rows that a user submitted to this node, including tombstones and writes that then failed."),
		reads:        byUser("reads_total", "Reads that this node served to a user: of a value, of an event, or of a page of a partition, scan, listing or tail. Each item of /v1/read counts, and so does a read that finds nothing."),
		readRows:     byUser("read_rows_total", "Rows that a user's reads found."),
		readBytes:    byUser("read_bytes_total", "Bytes of the rows that a user's reads found. For tails and /v1/read, they are the bytes of the rows' JSON."),
		waitSeconds:  byUser("limit_wait_seconds_total", "Time that a user's requests waited for the user's write rate limit."),
		refusals:     byUser("limit_refusals_total", "Requests refused by a user's write rate limit. CQL writes that arrived together count once."),
		queryEvents:  byUser("query_examined_events_total", "Events examined for a user's LogQL queries."),
		querySeconds: byUser("query_seconds_total", "Time that a user's LogQL queries ran."),
	}}
	m.Account("") // so that the metrics exist from the start
	return m, set.Err()
}

// Account returns the account of a user, or of all clients without a login if user is empty.
func (m *Meter) Account(user string) *Account {
	if found, ok := m.accounts.Load(user); ok {
		return found.(*Account)
	}
	return m.open(user)
}

func (m *Meter) open(user string) *Account {
	m.mu.Lock()
	defer m.mu.Unlock()
	if found, ok := m.accounts.Load(user); ok {
		return found.(*Account)
	}
	a := &Account{user: user, label: cmp.Or(user, anonymousLabel), lookup: m.lookup}
	labeled := m.removeDropped()
	if labeled >= maxLabels {
		a.label = otherLabel
	}
	for i, vector := range m.vectors {
		a.counters[i] = vector.WithLabelValues(a.label)
	}
	m.accounts.Store(user, a)
	return a
}

// removeDropped frees the accounts and labels of dropped users, and returns how many users keep a label.
func (m *Meter) removeDropped() (labeled int) {
	for _, value := range m.accounts.Range {
		a := value.(*Account)
		_, exists := m.lookup(a.user)
		switch {
		case exists && a.label == a.user:
			labeled++
		case !exists && a.user != "":
			m.accounts.Delete(a.user)
			for _, vector := range m.vectors {
				vector.DeleteLabelValues(a.user)
			}
		}
	}
	return labeled
}

// Account is one user's usage of this node. It is safe for concurrent use.
type Account struct {
	user, label string
	lookup      Lookup
	counters    [counterCount]prometheus.Counter
	limiter     atomic.Pointer[limiter] // of the limit that was last seen; nil: there was none
	waiting     atomic.Int32            // requests in Admit
	streams     atomic.Int64            // requests between their first Pace and Close
}

// RecordReads counts reads, and the rows and bytes that they have found.
func (a *Account) RecordReads(count, rows, bytes int) {
	a.counters[reads].Add(float64(count))
	a.counters[readRows].Add(float64(rows))
	a.counters[readBytes].Add(float64(bytes))
}

// RecordQuery counts the cost of a query, whether or not the query succeeded.
func (a *Account) RecordQuery(examinedEvents int64, elapsed time.Duration) {
	a.counters[queryEvents].Add(float64(examinedEvents))
	a.counters[querySeconds].Add(elapsed.Seconds())
}

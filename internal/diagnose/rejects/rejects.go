// Package rejects records what a node has refused, and log shippers will not send again: invalid
// records, and whole requests with a status of 4xx. Few shippers show such a response to a person.
//
// One call feeds the metrics, the log, the doctor and the warnings of empty results. The metrics are
// exact. The rest is bounded, because any client can cause a rejection under any tenant's name.
package rejects

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
)

// Kind is the unit of a rejection.
type Kind string

// The kinds. Nodes exchange these words.
const (
	Records  Kind = "records"
	Requests Kind = "requests"
)

// LogMessage begins the message of the log's lines, and the kind ends it.
const LogMessage = "a shipper will not resend refused"

const (
	// tenantsMax limits the tallies of each kind. A further tenant replaces the least recent one.
	tenantsMax = 32
	// textBytes limits each text that a sender has a part in. It is above the longest name of a tenant.
	textBytes = 300
	// logEvery is the least time between two log lines of one tally.
	logEvery = time.Minute
	// keepFor is how long a tally outlasts its last rejection.
	keepFor = 24 * time.Hour
)

// Rejection is some records of one request, or a whole request.
type Rejection struct {
	Kind   Kind   `json:"kind"`
	Tenant string `json:"tenant,omitempty"` // empty for a route without tenants
	Count  int64  `json:"count"`
	Status int    `json:"status,omitempty"` // of a whole request
	Path   string `json:"path"`
	Sender string `json:"sender"`
	Reason string `json:"reason"`
	// Anonymous says that the cluster needs logins, and the request had none. All such requests share one
	// tally, which has no Tenant, and an address as its Sender.
	Anonymous bool `json:"anonymous,omitempty"`
}

// SameTally reports whether two rejections are counted together.
func (x Rejection) SameTally(other Rejection) bool {
	return x.Kind == other.Kind && x.Tenant == other.Tenant && x.Anonymous == other.Anonymous
}

// Tally is the last rejection of a kind and a tenant, with the Count of all. Nodes exchange tallies as
// JSON. A tally has ages in place of times, because clocks differ.
type Tally struct {
	Rejection
	Age      time.Duration `json:"age"`
	FirstAge time.Duration `json:"first_age"`
}

// Recorder keeps a node's tallies in memory. It is safe for concurrent use.
type Recorder struct {
	log      *slog.Logger
	counters map[Kind]prometheus.Counter

	mu        sync.Mutex // guards the fields below
	slots     map[Kind][]*slot
	anonymous slot // apart, so that it replaces no tenant
}

// slot holds one tally. Its time of logging passes to the next tenant, so that a flood of new names
// cannot flood the log.
type slot struct {
	Rejection
	first, last, logged time.Time
}

// NewRecorder registers the metrics.
func NewRecorder(log *slog.Logger, registerer prometheus.Registerer) (*Recorder, error) {
	set := metric.NewSet(registerer, "dunlin_httpapi_shipper_rejected_")
	counters := map[Kind]prometheus.Counter{
		Records:  set.Counter("records_total", "Invalid records and lines from log shippers, which do not send them again."),
		Requests: set.Counter("requests_total", "Requests of log shippers that got a status of 4xx, at which shippers drop their batch."),
	}
	return &Recorder{log: log, counters: counters, slots: map[Kind][]*slot{}}, set.Err()
}

// Add records a rejection. A nil Recorder ignores it.
func (r *Recorder) Add(x Rejection) {
	if r == nil {
		return
	}
	r.counters[x.Kind].Add(float64(x.Count))
	for _, text := range []*string{&x.Tenant, &x.Path, &x.Sender, &x.Reason} {
		*text = clip(*text)
	}
	total, logs := r.tally(x, time.Now())
	if !logs {
		return
	}
	log := r.log
	if x.Status != 0 {
		log = log.With("status", x.Status)
	}
	// The node's log drops a line whose message and first attribute repeat, so those two identify the tally.
	origin := slog.String("tenant", x.Tenant)
	if x.Anonymous {
		origin = slog.Bool("anonymous", true)
	}
	log.Warn(LogMessage+" "+string(x.Kind), origin, "count", x.Count, "total", total, "path", x.Path, "sender", x.Sender, "reason", x.Reason)
}

// clip returns a copy, so that no tally keeps a large header in memory.
func clip(text string) string {
	if len(text) > textBytes {
		return strings.ToValidUTF8(text[:textBytes], "") + "…"
	}
	return strings.Clone(text)
}

// tally returns the new count of the rejection's tally, and whether a log line is due.
func (r *Recorder) tally(x Rejection, now time.Time) (total int64, logs bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.slotFor(x)
	if s.SameTally(x) && now.Sub(s.last) < keepFor {
		x.Count += s.Count
	} else {
		s.first = now
	}
	s.Rejection = x
	s.last = now
	logs = now.Sub(s.logged) >= logEvery
	if logs {
		s.logged = now
	}
	return x.Count, logs
}

// slotFor returns the tenant's slot, or else a new slot, or else the least recent slot.
func (r *Recorder) slotFor(x Rejection) *slot {
	if x.Anonymous {
		return &r.anonymous
	}
	slots := r.slots[x.Kind]
	if i := slices.IndexFunc(slots, func(s *slot) bool { return s.Tenant == x.Tenant }); i >= 0 {
		return slots[i]
	}
	if len(slots) == tenantsMax {
		return slices.MinFunc(slots, func(a, b *slot) int { return a.last.Compare(b.last) })
	}
	s := new(slot)
	r.slots[x.Kind] = append(slots, s)
	return s
}

// Tallies returns the tallies that have a rejection in the last day. A nil Recorder has none.
func (r *Recorder) Tallies() (all []Tally) {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range slices.Concat(r.slots[Records], r.slots[Requests], []*slot{&r.anonymous}) {
		if age := time.Since(s.last); age < keepFor {
			all = append(all, Tally{Rejection: s.Rejection, Age: age, FirstAge: time.Since(s.first)})
		}
	}
	return all
}

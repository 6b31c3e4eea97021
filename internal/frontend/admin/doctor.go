package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// Examiner collects the reports of all members: *report.Reporter.
type Examiner interface {
	// Examine fails only on a node that is not a member.
	Examine(ctx context.Context) (*doctor.Snapshot, error)
}

// examine returns a snapshot of the cluster, or responds with why there is none.
func (s *Server) examine(w http.ResponseWriter, r *http.Request) *doctor.Snapshot {
	snapshot, err := s.env.Examiner.Examine(r.Context())
	if err != nil {
		unavailable(w, err)
		return nil
	}
	return snapshot
}

// knownParameters refuses a misspelled or malformed parameter, which would silently change the verdict.
func knownParameters(w http.ResponseWriter, r *http.Request, known ...string) bool {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		fail(w, http.StatusBadRequest, "the query cannot be read: "+err.Error(), "")
		return false
	}
	for name := range query {
		if !slices.Contains(known, name) {
			fail(w, http.StatusBadRequest, fmt.Sprintf("there is no parameter %q: the parameters are %q", name, known), name)
			return false
		}
	}
	return true
}

func (s *Server) diagnose(w http.ResponseWriter, r *http.Request) {
	if !knownParameters(w, r, "backup_max_age") {
		return
	}
	var options doctor.Options
	if query := r.URL.Query(); query.Has("backup_max_age") {
		age, err := units.ParseDuration(query.Get("backup_max_age"))
		if err != nil || age < 0 {
			fail(w, http.StatusBadRequest, "backup_max_age: give a duration such as 26h or 8d, or 0 to turn the check off", "backup_max_age")
			return
		}
		options.BackupMaxAge = &age
	}
	_, _, options.LoggedIn = r.BasicAuth()
	if snapshot := s.examine(w, r); snapshot != nil {
		if snapshot.CountLabels != nil {
			snapshot.Label = snapshot.CountLabels()
		}
		answer(w, doctor.Diagnose(snapshot, options))
	}
}

func (s *Server) safeToStop(w http.ResponseWriter, r *http.Request) {
	if !knownParameters(w, r, "node", "ignore_keyspace") {
		return
	}
	query := r.URL.Query()
	request := client.StopRequest{Nodes: query["node"], IgnoreKeyspaces: query["ignore_keyspace"]}
	snapshot := s.examine(w, r)
	if snapshot == nil {
		return
	}
	verdict, err := doctor.SafeToStop(snapshot, request)
	// An outdated catalog may lack a topology change, or a name. "Not safe" is always harmless.
	if verdict.Safe || err != nil {
		if _, err := s.confirm(r.Context()); err != nil {
			unavailable(w, err)
			return
		}
		if s.isOutdated(snapshot.View) {
			if snapshot = s.examine(w, r); snapshot == nil {
				return
			}
			verdict, err = doctor.SafeToStop(snapshot, request)
		}
	}
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error(), "")
		return
	}
	answer(w, verdict)
}

// addReports adds to a status what each member says about itself, and reports whether they were asked.
func (s *Server) addReports(ctx context.Context, status *Status) (asked bool) {
	if s.env.Examiner == nil {
		return false
	}
	snapshot, err := s.env.Examiner.Examine(ctx)
	if err != nil {
		return false // the status of a node that is no member lists none
	}
	status.Availability = snapshot.Availability()
	status.Convergence = &snapshot.Convergence
	for i := range snapshot.Members {
		m := &snapshot.Members[i]
		at := slices.IndexFunc(status.Members, func(row Member) bool { return row.ID == m.ID.String() })
		if at < 0 {
			continue // it has joined since
		}
		row := &status.Members[at]
		row.Version = m.Version()
		pending := snapshot.HintsFor(m.ID)
		row.HintsPending = &HintCount{Hints: pending.Count, Bytes: pending.Bytes}
		if m.Report == nil {
			continue
		}
		row.UptimeSeconds = m.Report.Uptime.Seconds()
		row.Ready = new(len(m.Report.Unready) == 0)
		row.Disk = &Disk{StoredBytes: m.Report.Disk.Stored, FreeBytes: m.Report.Disk.Free, TotalBytes: m.Report.Disk.Total}
		if m.Report.Disk.Full {
			status.Warnings = append(status.Warnings, fmt.Sprintf(`node %s refuses writes, because its disk is full: run "dunlin doctor"`, units.ShortID(row.ID)))
		}
		if m.Report.DiskLags() {
			status.Warnings = append(status.Warnings, fmt.Sprintf(`the disk of node %s hangs or is very slow: run "dunlin doctor"`, units.ShortID(row.ID)))
		}
		if len(m.Report.Repair.Quarantined) > 0 {
			status.Warnings = append(status.Warnings, fmt.Sprintf(`node %s cannot read some of its rows: run "dunlin doctor"`, units.ShortID(row.ID)))
		}
		if lost := m.Report.LostWrites; lost != nil {
			row.LostSyncedWrites = &LostSyncedWrites{Count: lost.Count, AgeSeconds: lost.Age.Seconds()}
		}
		row.HintsHeld = &HintCount{}
		for _, h := range m.Report.Hints {
			row.HintsHeld.Hints += h.Count
			row.HintsHeld.Bytes += h.Bytes
		}
	}
	return true
}

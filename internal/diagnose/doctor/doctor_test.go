package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/diagnose/rejects"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestFiles runs the files in testdata. The commands are:
//
//	cluster nodes=N replicas=R [datacenters=D] [zones=(ZONE,...)] [keyspace=(NAME,R[,DATACENTER])] [idle=N] [unused=N] [loopback]
//	diagnose [backup-max-age=D] [logged-in] [brief]
//	stop nodes=(NAME,...) [ignore=(KEYSPACE,...)]
//	availability
//
// Node 1 is asked. Each command after cluster starts from the healthy cluster, and its input lists what
// is different, one fact a line: see applyToNode and applyToCluster.
func TestFiles(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var catalog kit.Catalog
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "cluster" {
				catalog = scanCluster(t, d)
				return ""
			}
			s := healthy(catalog)
			for line := range strings.Lines(d.Input) {
				f := fact{t, strings.Fields(line)}
				if f.words[0] == "merge" {
					f.beginMerge(s, catalog)
				} else if !f.applyToCluster(s) && !f.applyToNode(s) {
					d.Fatalf(t, "unknown fact: %s", line)
				}
			}
			switch d.Cmd {
			case "stop":
				return runStop(t, d, s)
			case "availability":
				return printAvailability(s.Availability())
			}
			return runDiagnose(t, d, s)
		})
	})
}

func scanCluster(t *testing.T, d *datadriven.TestData) kit.Catalog {
	var nodes, replicas, idle, unused int
	datacenters := 1
	d.ScanArgs(t, "nodes", &nodes)
	d.ScanArgs(t, "replicas", &replicas)
	d.MaybeScanArgs(t, "datacenters", &datacenters)
	var zones []string // of each node
	d.MaybeScanArgs(t, "zones", &zones)
	members := kit.Members(nodes)
	for i := range members {
		if zones != nil {
			members[i].Zone = zones[i]
		}
		members[i].Datacenter = fmt.Sprint("dc", 1+i*datacenters/nodes)
		if d.HasArg("loopback") {
			members[i].Internode = fmt.Sprintf("127.0.0.%d:7481", i+1)
		}
	}
	c := kit.Cluster(t, members, replicas)
	if d.MaybeScanArgs(t, "unused", &unused) { // more nodes, in a datacenter that no keyspace names
		joiners := kit.Members(nodes + unused)[nodes:]
		for i := range joiners {
			joiners[i].Datacenter = "unused"
		}
		c = c.WithLayout(c.Layout.Join(c.Version.Number+1, joiners, c.Schema.Placements()))
	}
	if d.MaybeScanArgs(t, "idle", &idle) { // more nodes, in a datacenter that keyspace "wide" names, but without ranges
		joiners := kit.Members(nodes + idle)[nodes:]
		for i := range joiners {
			joiners[i].Datacenter = "idle"
		}
		c = c.WithLayout(c.Layout.Join(c.Version.Number+1, joiners, c.Schema.Placements()))
		placement := ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"dc1": replicas, "idle": idle}}
		c = c.WithSchema(schema.CreateKeyspace("wide", placement)(c.Schema))
	}
	if arg, ok := d.Arg("keyspace"); ok {
		var factor int
		arg.Scan(t, 1, &factor)
		c.Schema = c.Schema.Clone()
		placement := ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": factor}}
		if len(arg.Vals) > 2 {
			placement = ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{arg.Vals[2]: factor}}
		}
		c.Schema.Keyspaces = append(c.Schema.Keyspaces, schema.Keyspace{Name: arg.Vals[0], Replication: placement})
		table := kit.Days.Table
		table.Keyspace = arg.Vals[0]
		c.Schema.Tables = append(c.Schema.Tables, &table)
	}
	return c
}

// healthy is a snapshot of a cluster that has run for an hour without trouble.
func healthy(c kit.Catalog) *Snapshot {
	doc := document.Document{Layout: c.Layout, Schema: c.Schema}
	s := &Snapshot{View: c.View(), Self: kit.Node(1), Cluster: "flock", Shortages: doc.Shortages(true)}
	for _, m := range c.Layout.Members {
		s.Members = append(s.Members, Member{Member: m, Timed: true, OffsetError: time.Millisecond, Report: &Report{
			Version: "0.3.0", FeatureLevel: 3, Uptime: time.Hour, DataDir: "/var/lib/dunlin",
			Clock:  Clock{MaxSkew: 5 * time.Second},
			Disk:   Disk{Stored: 100 << 30, Free: 400 << 30, Total: 500 << 30, Reserve: 10 << 30},
			Repair: Repair{Unverified: 10 * time.Second},
		}})
	}
	return s
}

// fact is one line of input.
type fact struct {
	t     testing.TB
	words []string
}

func must[T any](f fact, parse func(string) (T, error), word int) T {
	f.t.Helper()
	v, err := parse(f.words[word])
	if err != nil {
		f.t.Fatalf("%q: %v", f.words, err)
	}
	return v
}

func (f fact) number(word int) int             { return must(f, strconv.Atoi, word) }
func (f fact) size(word int) uint64            { return uint64(must(f, units.ParseSize, word)) }
func (f fact) duration(word int) time.Duration { return must(f, time.ParseDuration, word) }
func (f fact) rest(word int) string            { return strings.Join(f.words[word:], " ") }

func (f fact) applyToCluster(s *Snapshot) bool {
	switch f.words[0] {
	case "label": // TENANT NAME VALUES
		s.Label = Label{Tenant: f.words[1], Name: f.words[2], Values: f.number(3)}
	case "backup": // AGE DESTINATION
		s.LastBackup = &Backup{ID: "b7", Age: f.duration(1), Destination: f.rest(2)}
	case "group": // NAME WORKERS LAG PROGRESS-AGE
		s.Groups = append(s.Groups, client.Group{
			Name: f.words[1], Workers: f.number(2), GroupConfig: client.GroupConfig{Parts: 8},
			GroupProgress: client.GroupProgress{LagSeconds: f.duration(3).Seconds(), ProgressAgeSeconds: f.duration(4).Seconds()},
		})
	case "erasures": // RUNNING AGE
		s.Erasures = Erasures{Running: f.number(1), At: 1773468031250114, Age: f.duration(2), Usual: 25 * time.Minute}
	case "erasure-waits": // NODE REASON
		s.Erasures.Waiting = append(s.Erasures.Waiting, ErasureWait{Node: kit.Node(f.number(1)), Reason: f.rest(2)})
	case "uptime": // of all nodes
		for _, m := range s.reporting() {
			m.Report.Uptime = f.duration(1)
		}
	case "group-stalled": // PARTS, of that group
		s.Groups[len(s.Groups)-1].StalledParts = f.number(1)
	case "group-paused": // that group
		s.Groups[len(s.Groups)-1].Pause = new(client.GroupPause)
	case "group-letters": // WAITING AGE RETENTION, "unnamed" or "unread", of that group
		letters := &client.GroupDeadLetters{Unnamed: f.words[1] == "unnamed"}
		switch f.words[1] {
		case "unnamed":
			letters.Streams = []string{"old/failed"}
			letters.Advice = "A worker has set events aside without naming its stream."
		case "unread":
			letters.Streams = []string{"failed"}
			letters.Advice = "This node has not been able to read the dead-letter streams lately."
		default:
			letters.Count = &client.DeadLetterCount{Waiting: int64(f.number(1)), OldestAgeSeconds: f.duration(2).Seconds(), RetentionSeconds: int64(f.duration(3).Seconds())}
		}
		s.Groups[len(s.Groups)-1].DeadLetters = letters
	case "group-waiting": // EVENTS ACCURACY, of that group
		s.Groups[len(s.Groups)-1].Waiting = &client.GroupWaiting{Events: int64(f.number(1)), Accuracy: f.words[2]}
	case "group-overtaken": // "confirmed" or "possibly", and MESSAGE, of that group
		s.Groups[len(s.Groups)-1].Overtaken = &client.GroupOvertaken{Confirmed: f.words[1] == "confirmed", Message: f.rest(2)}
	case "events-retention":
		events := s.View.Builtin(schema.EventsTable)
		events.Table = new(*events.Table) // the catalog is shared
		events.Retention = schema.Seconds(f.duration(1))
	case "rule": // DAYS STATE TABLE-PERIOD
		events := s.View.Builtin(schema.EventsTable)
		events.Table = new(*events.Table) // the catalog is shared
		events.StreamRules = schema.StreamRules{{Prefix: "audit/", Days: f.number(1), Suspended: f.words[2] == "suspended"}}
		events.Retention = schema.Seconds(f.duration(3))
	case "archive-rule": // WAITING-DAYS, of a rule of 30 days
		events := s.View.Builtin(schema.EventsTable)
		events.Table = new(*events.Table) // the catalog is shared
		s.Now = time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)
		rule := schema.StreamRule{Days: 30, KeepInArchive: true}
		rule.Archived.Before = rule.DueAt(s.Now.AddDate(0, 0, -f.number(1)))
		events.StreamRules = schema.StreamRules{rule}
	case "size-limit": // STATE KEPT
		limitEvents(s, f.words[1] == "suspended", f.duration(2))
	case "suspended-period":
		events := s.View.Builtin(schema.EventsTable)
		events.Table = new(*events.Table) // the catalog is shared
		events.SuspendedRetention = schema.Seconds(f.duration(1))
	case "recovery-loss": // RANGES KEYSPACE...
		ranges := token.Between(0, token.RangeID(f.number(1)-1))
		s.RecoveryLoss = &document.RecoveryLoss{At: time.Date(2026, 3, 14, 9, 30, 0, 0, time.UTC), Ranges: ranges, Keyspaces: f.words[2:]}
	case "moved": // FROM TO
		s.Moved = &document.Moved{From: f.words[1], To: f.words[2]}
	case "endpoint": // of that backup
		s.LastBackup.Endpoint = f.words[1]
	case "replication": // KEYSPACE STATE [DETAIL]
		from, to := map[string]int{"dc1": 3}, map[string]int{"dc1": 3, "dc2": 3}
		s.Replication = append(s.Replication, client.ReplicationChange{
			Keyspace: f.words[1], State: f.words[2], Detail: f.rest(3), From: client.Replication{Factors: from}, To: client.Replication{Factors: to},
		})
	case "change": // PHASE AGE [WHAT IT WAITS FOR]
		s.Change = &Change{PhaseAge: f.duration(2)}
		s.Change.ChangeProgress = client.ChangeProgress{ID: 9, Kind: "join", Phase: f.words[1], Done: 100, Ranges: 768}
		if waiting := f.rest(3); waiting != "" {
			s.Change.Waiting = []string{waiting}
		}
	default:
		return false
	}
	return true
}

// beginMerge applies "merge LEASE-LEFT [dropped]": a merge has begun, and its target may have been dropped since.
func (f fact) beginMerge(s *Snapshot, c kit.Catalog) {
	s.Now = time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	undo := schema.Undo{Now: s.Now.Add(-time.Hour), Window: 24 * time.Hour, Mergeable: true}
	c = c.WithSchema(undo.Truncate("dunlin", "events")(c.Schema))
	l, _ := c.View().Lineage(schema.EventsTable)
	c = c.WithSchema(l.Lease(s.Now.Add(f.duration(1))).Then(l.Hold())(c.Schema))
	if f.rest(2) == "dropped" {
		c = c.Drop(kit.Table{Table: *l.Target().Table})
	}
	s.View = c.View()
}

// applyToNode applies a fact whose second word is the number of a node.
func (f fact) applyToNode(s *Snapshot) bool {
	m := s.member(kit.Node(f.number(1)))
	r := m.Report
	switch f.words[0] {
	case "down":
		*m = Member{Member: m.Member, Err: "connection refused", DownFor: 5 * time.Minute}
		for _, other := range s.reporting() {
			other.Report.Unreachable = append(other.Report.Unreachable, m.ID)
		}
	case "silent": // to the asked node only
		*m = Member{Member: m.Member, Err: "no response within 3s"}
	case "misses": // PEER
		r.Unreachable = append(r.Unreachable, kit.Node(f.number(2)))
	case "state":
		m.State = ring.State(f.words[2])
	case "replacing":
		s.Replacing = m.ID
	case "stalled":
		r.Stalled = "the disk hangs"
		r.Unready = append(r.Unready, r.Stalled)
	case "stalled-but-ready":
		r.Stalled = "the disk hangs"
	case "pending": // KIND AGE
		r.DiskSpeed.Oldest = diskwatch.Timed{Operation: diskwatch.Operation{Kind: f.words[2], Path: r.DataDir + "/rows/7"}, Took: f.duration(3)}
	case "slow": // PERCENT LONGEST
		r.DiskSpeed.SlowShare = float64(f.number(2)) / 100
		r.DiskSpeed.Slowest = diskwatch.Timed{Operation: diskwatch.Operation{Kind: "sync", Path: r.DataDir + "/meta"}, Took: f.duration(3)}
	case "unready": // REASON
		r.Unready = append(r.Unready, f.rest(2))
	case "clock": // OFFSET ERROR
		m.Offset, m.OffsetError = f.duration(2), f.duration(3)
	case "ignored": // OFFSET
		m.Offset, r.Clock.Ignored = f.duration(2), f.duration(2)
	case "held":
		r.Clock.Held = true
	case "lag": // LAG ENDS-IN
		r.Clock.Lag, r.Clock.LagEndsIn = f.duration(2), f.duration(3)
	case "lead": // LEAD FENCE-AHEAD
		r.Clock.Lead, r.Clock.FenceAhead = f.duration(2), f.duration(3)
	case "future": // AHEAD PARTITIONS NAMES
		r.Future = &Future{Ahead: f.duration(2), Partitions: f.number(3), Named: strings.Split(f.rest(4), "; ")}
	case "clock-fault": // REASON
		r.Clock.Fault = f.rest(2)
		r.Unready = append(r.Unready, r.Clock.Fault)
	case "disk": // STORED FREE RESERVE
		r.Disk.Stored, r.Disk.Free, r.Disk.Reserve = f.size(2), f.size(3), f.size(4)
		r.Disk.Full = r.Disk.Free < r.Disk.Reserve
	case "delete-reserve":
		r.Disk.DeleteReserve = f.size(2)
	case "settling": // the reserve has only just become free
		r.Disk.Full = true
	case "full-in":
		r.Disk.FullIn = f.duration(2)
	case "hints": // TARGET COUNT DAMAGED AGE
		r.Hints = append(r.Hints, Hints{Target: kit.Node(f.number(2)), Count: int64(f.number(3)), Damaged: int64(f.number(4)), Age: f.duration(5)})
	case "unverified":
		r.Repair.Unverified = f.duration(2)
	case "repair-off":
		r.Repair.Off = true
	case "quarantined": // RANGE...
		for i := 2; i < len(f.words); i++ {
			r.Repair.Quarantined = append(r.Repair.Quarantined, f.number(i))
		}
	case "nonvoting": // RANGE
		r.Repair.Nonvoting = append(r.Repair.Nonvoting, f.number(2))
	case "undecodable":
		r.Repair.Undecodable = f.number(2)
	case "unreadable":
		r.Repair.Unreadable = f.number(2)
	case "corrupt-reads":
		r.Repair.CorruptReads = f.number(2)
	case "lost":
		r.Repair.LostRanges = f.number(2)
	case "possibly-lost":
		r.Repair.PossiblyLostRanges = f.number(2)
	case "blocks-gc": // AGE REASON
		s.GCBlockers = append(s.GCBlockers, GCBlocker{Node: m.ID, Age: f.duration(2), Reason: f.rest(3)})
	case "certificate": // TIME LEFT
		r.Certificate = &Certificate{File: "/etc/dunlin/tls.crt", Left: f.duration(2)}
	case "version": // VERSION UPTIME
		r.Version, r.Uptime = f.words[2], f.duration(3)
	case "move-idle":
		r.MoveIdle = f.duration(2)
	case "retention": // OVERDUE ERROR
		r.Retention = Retention{Overdue: f.duration(2), LastError: f.rest(3)}
	case "over-limit": // OBSTACLE
		r.Retention.OverLimit = map[uint32]string{schema.EventsTable: f.rest(2)}
	case "limit-stopped":
		r.Retention.LimitStopped = true
	case "discards": // ROWS AGE TABLE...
		r.Discards = map[string]Discards{}
		for _, table := range f.words[4:] {
			r.Discards[table] = Discards{Rows: uint64(f.number(2)), Age: f.duration(3)}
		}
	case "lost-writes": // AGE
		r.LostWrites = &LostWrites{Count: 2, Age: f.duration(2)}
	case "crashed": // AGE CAUSE
		r.Crash = &Crash{Age: f.duration(2), Cause: f.rest(3), File: r.DataDir + "/crash.log"}
	case "panicked": // AGE COUNT CAUSE
		r.Panics = &Panics{Age: f.duration(2), Count: int64(f.number(3)), Cause: f.rest(4), Place: "coordinator/rows/event.go:12"}
	case "events-window":
		r.EventsWindow = f.duration(2)
	case "rejected": // KIND TENANT COUNT AGE REASON
		last := rejects.Rejection{
			Kind: rejects.Kind(f.words[2]), Tenant: f.words[3], Count: int64(f.number(4)), Status: 400, Path: "/loki/api/v1/push", Sender: "10.1.0.7", Reason: f.rest(6),
		}
		r.Rejections = append(r.Rejections, rejects.Tally{Rejection: last, Age: f.duration(5), FirstAge: f.duration(5)})
	case "setting": // KEY VALUE
		if r.Settings == nil {
			r.Settings = map[string]string{}
		}
		r.Settings[f.words[2]] = f.words[3]
	case "insecure":
		r.Insecure = f.rest(2)
	default:
		return false
	}
	return true
}

func runDiagnose(t *testing.T, d *datadriven.TestData, s *Snapshot) string {
	o := Options{LoggedIn: d.HasArg("logged-in")}
	var age time.Duration
	if d.MaybeScanArgs(t, "backup-max-age", &age) {
		o.BackupMaxAge = &age
	}
	diagnosis := Diagnose(s, o)
	var out strings.Builder
	for _, f := range diagnosis.Findings {
		fmt.Fprintf(&out, "%s %s: %s\n", f.Severity, f.Check, f.Summary)
		if d.HasArg("brief") {
			continue
		}
		if f.Detail != "" {
			fmt.Fprintf(&out, "  %s\n", f.Detail)
		}
		for _, fix := range f.Fixes {
			fmt.Fprintf(&out, "  %s: %s$ %s\n", fix.Description, fix.Host, fix.Command)
		}
	}
	if diagnosis.Healthy {
		out.WriteString("healthy\n")
	}
	return out.String()
}

func runStop(t *testing.T, d *datadriven.TestData, s *Snapshot) string {
	var r client.StopRequest
	d.MaybeScanArgs(t, "nodes", &r.Nodes)
	d.MaybeScanArgs(t, "ignore", &r.IgnoreKeyspaces)
	v, err := SafeToStop(s, r)
	switch {
	case err != nil:
		return "error: " + err.Error()
	case v.Safe:
		return "safe"
	case v.Permanent:
		return "never:\n" + strings.Join(v.Reasons, "\n")
	}
	return "not now:\n" + strings.Join(v.Reasons, "\n")
}

// TestSafeToStopAgreesWithCounting checks every pair of one node down and another to stop against
// the plain definition: each range keeps a majority of its replicas in each datacenter.
func TestSafeToStopAgreesWithCounting(t *testing.T) {
	members := kit.Members(10)
	for i := range members {
		members[i].Datacenter = fmt.Sprint("dc", i%2)
	}
	c := kit.Cluster(t, members, 3)
	r := c.View().Ring
	verdicts := map[bool]int{}
	for down := 2; down <= len(members); down++ {
		for stop := 1; stop <= len(members); stop++ {
			s := healthy(c)
			fact{t, []string{"down", strconv.Itoa(down)}}.applyToNode(s)
			a, _ := r.Index(kit.Node(down))
			b, _ := r.Index(kit.Node(stop))
			want := true
			for set := range uint16(r.Sets(0)) {
				replicas := r.SetMembers(0, set)
				if a != b && r.Member(a).Datacenter == r.Member(b).Datacenter && slices.Contains(replicas, a) && slices.Contains(replicas, b) {
					want = false
				}
			}
			v, err := SafeToStop(s, client.StopRequest{Nodes: []string{kit.Node(stop).String()}})
			if err != nil || v.Safe != want {
				t.Errorf("node %d is down, and %d stops: safe is %v, want %v: %q, %v", down, stop, v.Safe, want, v.Reasons, err)
			}
			verdicts[want]++
		}
	}
	if verdicts[true] == 0 || verdicts[false] == 0 {
		t.Errorf("the cases are all alike: %v", verdicts)
	}
}

func TestNodesAreFoundByName(t *testing.T) {
	members := kit.Members(3)
	members[1].Internode = "dunlin-1.dunlin.shop.svc:7481"
	members[2].Internode = "10.0.0.1:7491"
	s := healthy(kit.Cluster(t, members, 3))
	for name, want := range map[string]int{
		"dunlin-1": 2, "DUNLIN-1.dunlin.shop.svc": 2, " 0200 ": 2, "10.0.0.1:7491": 3, "10.0.0.1:7480": 1, "self": 1,
		"10.0.0.1": 0, "10": 0, "02": 0, "dunlin": 0, "": 0,
	} {
		found, err := s.resolveAll([]string{name})
		if (err != nil) != (want == 0) || err == nil && found[0].ID != kit.Node(want) {
			t.Errorf("%q: got %v and %v, want node %d", name, ids(found), err, want)
		}
	}
}

// BenchmarkSnapshots measures both functions with a third of the nodes down.
func BenchmarkSnapshots(b *testing.B) {
	for _, nodes := range []int{10, 100} {
		s := healthy(kit.Cluster(b, kit.Members(nodes), 3))
		for down := 3; down <= nodes; down += 3 {
			fact{b, []string{"down", strconv.Itoa(down)}}.applyToNode(s)
		}
		b.Run(fmt.Sprint("diagnose/", nodes), func(b *testing.B) {
			for b.Loop() {
				Diagnose(s, Options{})
			}
		})
		b.Run(fmt.Sprint("stop/", nodes), func(b *testing.B) {
			for b.Loop() {
				if _, err := SafeToStop(s, client.StopRequest{Nodes: []string{client.SelfNode}}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

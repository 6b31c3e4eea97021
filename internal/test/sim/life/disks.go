package life

import (
	"bytes"
	"net/http"
	"slices"
	"time"
)

// The free space below which a node refuses writes, and deletes too.
const (
	diskReserve   = 256 << 20
	deleteReserve = diskReserve / 2
)

// diskMeasured is how long a node may take to notice that its disk has filled.
const diskMeasured = time.Second

// fillDisk leaves a disk little room for some minutes, during which the operator tries to free space.
// Mostly the cluster's own writes use up that room. Otherwise another program has taken part of the
// reserve, or nearly all of it.
func (w *world) fillDisk() {
	m := w.drawMember()
	if w.filling || m.down || m.id == "" { // a new node rightly refuses to start on a full disk
		return
	}
	w.filling = true
	free := oneOf[uint64](w.draw, diskReserve+8<<10, diskReserve+64<<10, diskReserve+256<<10, 200<<20, 200<<20, 4<<20)
	if w.chance(2) {
		w.loadLargeStream(false)
	}
	disk, node := w.cluster.Disk(m.index), m.id
	var filled time.Time
	w.later("filling a disk", 15*time.Second, func() bool {
		filled = time.Now()
		if m.id == node {
			disk.Limit(disk.Used() + free)
			w.note("the disk of machine %d has %d KiB beyond its reserve", m.index, (int64(free)-diskReserve)>>10)
		}
		return true
	})
	w.later("freeing space", 45*time.Second, func() bool {
		if w.isFull(m) {
			w.happened(map[bool]string{true: "disk filled by the cluster", false: "disk filled by a program"}[free > diskReserve])
			w.freeSpace(m, filled)
		}
		return true
	})
	w.later("growing a disk", reclaimPatience+70*time.Second, func() bool {
		disk.Limit(0)
		w.note("the disk of machine %d has grown", m.index)
		w.filling = false
		return true
	})
}

func (w *world) isFull(m *machine) bool { return w.cluster.Disk(m.index).Free() < diskReserve }

// anyDiskFull reports whether some node may be refusing writes for lack of space.
func (w *world) anyDiskFull() bool {
	w.observeFaults()
	return slices.ContainsFunc(w.machines, func(m *machine) bool { return recent(m.last.full) })
}

// hangDisk stops the syncs of a machine's logs for some time. The node stays connected, and can read.
func (w *world) hangDisk() {
	m := w.victim()
	if m == nil || w.settings.Nodes == 1 || w.vacancy {
		return
	}
	duration := oneOf(w.draw, 4*time.Second, 30*time.Second, time.Minute)
	began := time.Now()
	m.hangBegan = began
	m.last.hung = began.Add(duration)
	w.cluster.Disk(m.index).Hang(duration)
	w.note("the disk of machine %d hangs for %s", m.index, duration)
	w.happened("hung disk")
	w.observeFaults()
	w.later("probing a hung node", hangNoticed, func() bool {
		if m.down || m.started.After(began) || time.Until(m.last.hung) < atOnce {
			return true
		}
		if m.hangBegan.After(began.Add(duration)) { // this hang is over, and the next one has a probe of its own
			return true
		}
		if time.Since(began) < hangNoticed {
			return false
		}
		if got := w.send(adminRequest(m, http.MethodGet, "/readyz", nil)); got.status != http.StatusServiceUnavailable {
			w.violate("the disk of machine %d has hung for %s, and the node does not fail its readiness probe: %s", m.index, hangNoticed, got)
		}
		w.checkDiagnosticsOfHang(m)
		return true
	})
}

// checkDiagnosticsOfHang requires that a node whose disk hangs says so, in its scrape and to the doctor.
func (w *world) checkDiagnosticsOfHang(m *machine) {
	scrape := w.send(adminRequest(m, http.MethodGet, "/metrics", nil))
	doctor := w.send(adminRequest(m, http.MethodGet, "/v1/doctor", nil))
	if time.Now().After(m.last.hung) {
		return
	}
	if !bytes.Contains(scrape.body, []byte("\ndunlin_node_ready 0\n")) || scrape.took > atOnce {
		w.violate("the disk of machine %d hangs, and its scrape does not say so at once: status %d after %s", m.index, scrape.status, scrape.took)
	}
	// The simulator holds back a sync above the file system, so only the clock's ceiling tells of the
	// hang. A node that the hang has caught in its start does not store a ceiling yet.
	starting := bytes.Contains(doctor.body, []byte("this node is starting or stopping"))
	if !starting && !bytes.Contains(doctor.body, []byte(`"disk-hangs"`)) {
		w.violate("the disk of machine %d hangs, and its doctor does not name the disk: %s", m.index, doctor)
	}
	w.happened("diagnosis of a hung disk")
}

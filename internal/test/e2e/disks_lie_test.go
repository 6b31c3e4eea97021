//go:build linux

package e2e

import (
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/test/sickfs"
)

const lostSyncsMetric = "dunlin_node_last_lost_synced_writes_timestamp_seconds"

// TestDiskLiesAboutSyncs cuts the power of one node under writes, while its peers watch: first on an honest
// disk, and then on one that has just begun to report syncs without making them.
func TestDiskLiesAboutSyncs(t *testing.T) {
	parallelFirst(t)
	for _, durability := range []string{"sync", "periodic"} {
		t.Run(durability, func(t *testing.T) {
			nodes := newDiskNodes(t, 3, "--storage-durability", durability)
			p := newPowerTest(t, rand.New(rand.NewPCG(*powerSeed, 0)), nodes, durability == "periodic")
			p.writers = p.writers[1:]
			for range 3 {
				if p.cutFirstNode(false) {
					t.Fatal("an honest disk is blamed")
				}
			}
			if durability == "periodic" {
				return
			}
			if !p.cutFirstNode(true) {
				t.Fatal("the loss is not noticed")
			}
			if !nodes[0].ended() {
				await(t, diskPatience, "the doctor's finding", func() bool {
					_, diagnosis := get(nodes[1].admin() + "/v1/doctor")
					return strings.Contains(diagnosis, "lost-synced-writes")
				})
			}
		})
	}
}

// cutFirstNode reports whether the node, at its next start, finds that it has lost synced writes.
func (p *powerTest) cutFirstNode(lies bool) bool {
	n, disk := p.nodes[0], p.disks[0]
	stop := p.write(20)
	if lies {
		stop()
		disk.Lie()
		stop = p.write(2)
	}
	disk.PowerOff()
	_ = n.cmd.Process.Kill() // it may have ended at its disk's first error
	<-n.done
	stop()
	if err := disk.PowerOn(sickfs.LoseAll, p.r); err != nil {
		p.t.Fatal(err)
	}
	n.start()
	await(p.t, diskPatience, "the start", func() bool {
		status, _ := get(n.admin() + "/readyz")
		return status == http.StatusOK || n.ended()
	})
	if n.ended() { // the loss has included a step of the node's history
		p.t.Log("the node refuses to start")
		return strings.Contains(n.log.String(), "older copy")
	}
	return metric(n, lostSyncsMetric) > 0
}

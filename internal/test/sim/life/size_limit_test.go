package life

import (
	"net/http"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// TestSizeLimitOvertakesAGroup: one disk over the limit drops nothing. Three do, and the group is told.
func TestSizeLimitOvertakesAGroup(t *testing.T) {
	if testing.Short() {
		t.Skip("the cluster must run for minutes")
	}
	simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			for range 100 {
				w.appendLines()
			}
			create := newRequest(http.MethodPut, "/v1/groups/late")
			create.setBody("application/json", mustJSON(client.GroupConfig{From: "start"}))
			w.expect(w.send(create), http.StatusOK)
			time.Sleep(6 * time.Minute)

			for drops, disks := range []int{1, 3} {
				w.squeeze(eventsTable, disks, 16<<10)
				var plan client.TablePlan
				if !w.fetch(adminRequest(nil, http.MethodPost, "/v1/tables/"+eventsTable+"/plan", client.TableSettings{MaxDisk: "50%"}), &plan) {
					return
				}
				time.Sleep(squeezeTime)
				w.tend()
				var group client.Group
				w.fetch(newRequest(http.MethodGet, "/v1/groups/late"), &group)
				if w.report.Happened["retention by size"] != drops || len(plan.SizeLimit.Groups) != drops || (group.Overtaken != nil) != (drops > 0) {
					w.violate(BrokenPromise, "with %d disks over the limit, the preview is %s, and the group is %s", disks, mustJSON(plan), mustJSON(group))
				}
				w.readEverything()
			}

			w.squeeze(eventsTable, 1, 1)
			w.backUp()
			w.restoreTable(w.backups[0], eventsTable)
			if w.report.Happened["suspended size limit"] != 1 {
				w.violate(BrokenPromise, "the restore has not suspended the size limit")
			}
			w.readEverything()
		})
	})
}

// exceedSizeLimitBriefly sizes a temporary file by the nodes' own figures. The file of approach may stay
// under the limit, because a node also leaves out its unsealed rows and the logs of its other stores.
func (w *world) exceedSizeLimitBriefly(name string) {
	t := w.table(name)
	limit := halfDiskLimit(t)
	w.setTable(t, limit)
	time.Sleep(temporaryFrom)
	members := len(w.members())
	if occupied := w.occupyDisks(name, limit, members, temporaryExcess); occupied != members {
		w.violate(BrokenPromise, "only %d of %d disks have the temporary file", occupied, members)
	}
	time.Sleep(temporaryUntil - temporaryFrom)
	w.vacateDisks()
	t.age(w.now())
	w.checkCutoffs(w.status(w.connectedNode()))
	w.endSizeLimit(t)
}

// TestSizeLimitIgnoresWhatDoesNotLast: logs and a temporary file cost no window, although a lasting excess then does.
func TestSizeLimitIgnoresWhatDoesNotLast(t *testing.T) {
	if testing.Short() {
		t.Skip("the cluster must run for minutes")
	}
	report := simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			for range 100 {
				w.appendLines()
			}
			time.Sleep(6 * time.Minute)
			w.approach(eventsTable, 1<<10)
			w.approach(eventsTable, 1<<30)
			w.exceedSizeLimitBriefly(eventsTable)
			w.readEverything()
			w.squeeze(eventsTable, 3, 16<<10)
			time.Sleep(squeezeTime)
			w.tend()
		})
	})
	expectHappened(t, report, "disks close to a size limit", "retention by size")
}

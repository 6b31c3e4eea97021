package moves

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// TestWaitForQueuedReplication: --wait outlasts other changes and the gaps between steps, and
// succeeds only if the keyspace has got the replication.
func TestWaitForQueuedReplication(t *testing.T) {
	to := func(n int) client.Replication {
		return client.Replication{Strategy: "NetworkTopologyStrategy", Factors: map[string]int{"dc1": n}}
	}
	status := func(change uint64, state string, factor int, detail string) admin.Status {
		s := admin.Status{ReplicationChanges: []client.ReplicationChange{{Keyspace: "shop", State: state, To: to(factor), Detail: detail}}}
		if change != 0 {
			s.Change = &client.ChangeProgress{ID: change, Kind: "replication", Phase: "streaming"}
		}
		return s
	}
	const shown = "replication (change 7), streaming: 0%\nreplication: queued\nWAITING: node x is down\nreplication (change 9), streaming: 0%\n"
	for _, c := range []struct {
		last admin.Status
		done bool
		want string
	}{
		{admin.Status{}, true, "<nil>"},
		{admin.Status{}, false, "aborted or replaced"},
		{status(0, "blocked", 3, "no such datacenter"), false, "blocked, and stays in the queue: no such datacenter"},
		{status(0, "queued", 2, ""), false, "a later change of keyspace shop, to dc1=2"},
	} {
		statuses := []admin.Status{{}, status(7, "queued", 3, ""), status(0, "queued", 3, "node x is down"), status(9, "copying", 3, ""), c.last}
		cluster, _ := connect(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var body any = client.LayoutPlan{Done: c.done}
			if r.URL.Path == "/v1/status" {
				body, statuses = statuses[0], statuses[1:]
			}
			_ = json.NewEncoder(w).Encode(body) // the client reports a broken response
		}))
		var out strings.Builder
		request := client.ChangeRequest{Kind: "replication", Keyspace: "shop", Strategy: to(3).Strategy, Factors: to(3).Factors, Queue: true}
		err := cluster.Wait(t.Context(), request, 0, Lines(&out))
		if !strings.Contains(fmt.Sprint(err), c.want) || out.String() != shown {
			t.Errorf("got %v, want %s; it showed\n%s", err, c.want, &out)
		}
	}
}

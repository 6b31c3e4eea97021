package restore

import (
	"bytes"
	"context"
	"encoding/json"
	"testing"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
)

// planner responds to every request with its plan.
type planner struct {
	plan     protocol.RestorePlan
	requests []byte
}

func (*planner) ID() uuid.UUID { return uuid.UUID{1} }

func (p *planner) Post(_ context.Context, _, _ string, body []byte) ([]byte, error) {
	p.requests = append(p.requests, body...)
	return json.Marshal(p.plan)
}

// A node of release 0.7 refuses a request with a field that it does not know.
func TestBackupsClusterIsSentOnlyIfNodesTakeIt(t *testing.T) {
	var manifest backup.Manifest
	manifest.Cluster = uuid.UUID{2}
	for _, takes := range []bool{false, true} {
		nodes := &planner{plan: protocol.RestorePlan{TakesCluster: takes}}
		r, err := Prepare(t.Context(), backup.Open(objstore.Dir(t.TempDir())), &manifest, nodes, Options{})
		if err == nil {
			_, err = r.Run(t.Context())
		}
		if sent := bytes.Contains(nodes.requests, []byte(`"cluster"`)); err != nil || sent != takes {
			t.Errorf("the nodes take the field: %t; it was sent: %t; error: %v", takes, sent, err)
		}
	}
}

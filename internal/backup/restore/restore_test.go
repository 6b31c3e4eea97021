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

func TestBackupsClusterIsSent(t *testing.T) {
	var manifest backup.Manifest
	manifest.Cluster = uuid.UUID{2}
	nodes := &planner{}
	r, err := Prepare(t.Context(), backup.Open(objstore.Dir(t.TempDir())), &manifest, nodes, Options{})
	if err == nil {
		_, err = r.Run(t.Context())
	}
	if err != nil || !bytes.Contains(nodes.requests, []byte(manifest.Cluster.String())) {
		t.Errorf("the requests are %s, and the error is %v", nodes.requests, err)
	}
}

package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

// Diagnose has the node examine all members.
func (a *Admin) Diagnose(ctx context.Context, o DiagnoseOptions) (Diagnosis, error) {
	path := "/v1/doctor"
	if o.BackupMaxAge != nil {
		path += "?backup_max_age=" + url.QueryEscape(o.BackupMaxAge.String())
	}
	return decoded[Diagnosis](a.call(ctx, http.MethodGet, path, nil))
}

// SafeToStop asks whether nodes can be stopped now. It reserves nothing: two callers may each be
// told yes.
func (a *Admin) SafeToStop(ctx context.Context, r StopRequest) (StopVerdict, error) {
	query := url.Values{"node": r.Nodes, "ignore_keyspace": r.IgnoreKeyspaces}
	return decoded[StopVerdict](a.call(ctx, http.MethodGet, "/v1/doctor/safe-to-stop?"+query.Encode(), nil))
}

// ClusterStatus is Status with each member's version, disk and hints, for which the node asks all
// members.
func (a *Admin) ClusterStatus(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodGet, "/v1/status?members=all", nil)
}

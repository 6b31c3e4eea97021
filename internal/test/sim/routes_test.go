package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"time"

	"github.com/dunlindb/dunlin/access"
	api "github.com/dunlindb/dunlin/client"
)

// A scenario about a safeguard uses the admin routes, as an operator does. A call of a node's method
// would skip the guards of the route (docs/reference/safeguards.md).

const operatorName = "operator"

// logIn adds an administrator through a node, unless the scenario has one. That changes the catalog,
// so a scenario calls logIn early if its first request lacks a majority.
func (o *outage) logIn(at int) {
	o.t.Helper()
	if o.password != "" {
		return
	}
	change := access.Change{Kind: access.AddUser, Name: operatorName, Grants: []access.Grant{access.Administer()}}
	added, err := o.node(at).Credentials.ChangeUser(o.t.Context(), api.UserChange{Change: change})
	if err != nil {
		o.t.Fatal(err)
	}
	o.password = added.Secret
}

// call sends an admin request, and decodes the response into result unless that is nil. A refusal is an *api.Problem.
func (o *outage) call(at int, method, path string, body, result any) error {
	o.t.Helper()
	o.logIn(at)
	encoded, err := json.Marshal(body)
	if err != nil {
		return err
	}
	if body == nil {
		encoded = nil // a route that reads no body refuses null
	}
	ctx, cancel := context.WithTimeout(o.t.Context(), time.Minute)
	defer cancel()
	url := "http://" + netip.AddrPortFrom(o.c.machines[at].address, adminPort).String() + path
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(encoded))
	if err != nil {
		return err
	}
	request.Close = true // the node may restart before the next request
	request.SetBasicAuth(operatorName, o.password)
	request.Header.Set("Content-Type", "application/json")
	response, err := o.client.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusBadRequest {
		problem := &api.Problem{Status: response.StatusCode}
		return errors.Join(problem, json.NewDecoder(response.Body).Decode(problem))
	}
	if result == nil {
		return nil
	}
	return json.NewDecoder(response.Body).Decode(result)
}

// mustCall is call through the first node, for a request that has to succeed.
func (o *outage) mustCall(method, path string, body, result any) {
	o.t.Helper()
	if err := o.call(0, method, path, body, result); err != nil {
		o.t.Fatalf("%s %s: %v", method, path, err)
	}
}

// statusOfProblem is the status of a refusal, and 0 for any other error.
func statusOfProblem(err error) int {
	if problem, ok := errors.AsType[*api.Problem](err); ok {
		return problem.Status
	}
	return 0
}

func (o *outage) setRetention(table, period string) {
	o.t.Helper()
	o.mustCall(http.MethodPut, "/v1/tables/"+table, api.TableSettings{Retention: period}, nil)
}

func (o *outage) changeRule(change api.RetentionChange) (done api.RetentionChanged) {
	o.t.Helper()
	o.mustCall(http.MethodPost, "/v1/stream-retention", change, &done)
	return done
}

func (o *outage) setRule(prefix, period string) {
	o.t.Helper()
	o.changeRule(api.RetentionChange{Streams: prefix + "*", Retention: period})
}

func (o *outage) dropRule(prefix string) {
	o.t.Helper()
	o.changeRule(api.RetentionChange{Streams: prefix + "*", Drop: true})
}

func (o *outage) tryUndrop(at int, name string, options api.UndropOptions) (done api.Undropped, err error) {
	err = o.call(at, http.MethodPost, "/v1/tables/"+name+"/undrop", options, &done)
	return done, err
}

func (o *outage) mergeStep(at int, name string, options api.MergeOptions) (done api.Merged, err error) {
	err = o.call(at, http.MethodPost, "/v1/tables/"+name+"/merge", options, &done)
	return done, err
}

func (o *outage) changeLayout(at int, r api.ChangeRequest) (plan api.LayoutPlan, err error) {
	err = o.call(at, http.MethodPost, "/v1/layout/changes", r, &plan)
	return plan, err
}

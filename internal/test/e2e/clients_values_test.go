//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client"
)

func isSharedWrite(r *http.Request) bool { return r.URL.Path == "/v1/write" }

// valueUser works on a bucket of its own through a client, and checks each step with the observer.
type valueUser struct {
	s *scenario
	p *clientProgram
}

func (v valueUser) bucket() string { return "values 港/" + v.p.name }

func (v valueUser) put(key string) fields {
	return fields{"bucket": v.bucket(), "key": key, "value": []byte("\xff" + key)}
}

// putMany returns the kind of each write's error, or "".
func (v valueUser) putMany(writes ...fields) []string {
	return decoded[[]string](v.p, v.p.must("put_many", fields{"writes": writes}).result)
}

// stored returns a nil Data for a missing key.
func (v valueUser) stored(key string) client.Value {
	value, err := v.s.observer.Get(v.s.t.Context(), v.bucket(), key, "all")
	if p, ok := err.(*client.Problem); err != nil && (!ok || p.Status != http.StatusNotFound) {
		v.s.t.Error(err)
	}
	return value
}

// holds checks that the keys with a prefix are exactly these, with the values of put.
func (v valueUser) holds(prefix string, want []string) {
	v.s.t.Helper()
	listed := decoded[[]string](v.p, v.p.must("list_keys", fields{"bucket": v.bucket(), "prefix": prefix, "r": "all"}).result)
	if slices.Sort(listed); !slices.Equal(listed, want) {
		v.s.t.Errorf("%s lists %q, want %q", v.p.name, listed, want)
	}
	for _, key := range want {
		if got := v.stored(key).Data; string(got) != "\xff"+key {
			v.s.t.Errorf("%s: the key %q has the value %q", v.p.name, key, got)
		}
	}
}

func numberedKeys(prefix string, count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprintf("%s%03d é", prefix, i))
	}
	return keys
}

// writeMany fills more than one request, and has a delete and a write that the node refuses.
func (v valueUser) writeMany() {
	v.p.must("put", v.put("many/deleted"))
	keys := numberedKeys("many/", 300)
	writes := []fields{{"bucket": v.bucket(), "key": "many/deleted", "delete": true}, v.put("many/" + strings.Repeat("x", 1024))}
	for _, key := range keys {
		writes = append(writes, v.put(key))
	}
	want := make([]string, len(writes))
	want[1] = "too large"
	if got := v.putMany(writes...); !slices.Equal(got, want) {
		v.s.t.Errorf("%s: put_many has the outcomes %q", v.p.name, got)
	}
	v.holds("many/", keys)
}

func (v valueUser) putConcurrently() {
	keys := numberedKeys("merged/", 60)
	var calls sync.WaitGroup
	for _, key := range keys {
		calls.Go(func() { v.p.must("put", v.put(key)) })
	}
	calls.Wait()
	v.holds("merged/", keys)
}

func (v valueUser) keepExpiries() {
	login := v.put("login")
	login["ttl"] = 1800
	v.putMany(login, v.put("permanent"))
	for _, key := range []string{"login", "permanent"} {
		before := v.stored(key)
		v.p.must("update", fields{"bucket": v.bucket(), "key": key, "value": []byte("updated")})
		after := v.stored(key)
		if string(after.Data) != "updated" || !after.Expires.Equal(before.Expires) || after.Expires.IsZero() != (key == "permanent") {
			v.s.t.Errorf("%s: an update has changed %s from %+v to %+v", v.p.name, key, before, after)
		}
		read := decoded[struct{ Expires time.Time }](v.p, v.p.must("get", v.put(key)).result)
		if !read.Expires.Equal(after.Expires) {
			v.s.t.Errorf("%s has read the expiry %v of %s, want %v", v.p.name, read.Expires, key, after.Expires)
		}
	}
}

// retryBehindADelete loses the response to a batch only after another client has deleted one of its keys.
func (v valueUser) retryBehindADelete(proxy *faultProxy) {
	lose := sync.OnceFunc(proxy.hold(isSharedWrite))
	defer lose()
	call := v.p.start("put_many", fields{"writes": []fields{v.put("retry/deleted"), v.put("retry/kept")}, "w": "all"}, nil)
	v.s.await("the batch to be applied", func() bool { return proxy.of(v.p).held > 0 })
	if err := v.s.observer.Delete(v.s.t.Context(), v.bucket(), "retry/deleted", "all"); err != nil {
		v.s.t.Fatal(err)
	}
	lose()
	if err := call.wait(); err != nil || !slices.Equal(decoded[[]string](v.p, call.result), []string{"superseded", ""}) {
		v.s.t.Errorf("%s: the retried batch has the outcomes %s and the error %+v", v.p.name, call.result, err)
	}
	v.holds("retry/", []string{"retry/kept"})
}

func (s *scenario) useValues() {
	proxy := s.newProxy()
	all := s.startClients(clientOptions{proxy: proxy, timeout: 120})
	all.each(func(p *clientProgram) { valueUser{s, p}.keepExpiries() })

	proxy.set(proxyFault{hits: isSharedWrite, every: 2})
	all.each(func(p *clientProgram) {
		valueUser{s, p}.writeMany()
		valueUser{s, p}.putConcurrently()
		if len(proxy.of(p).lost) == 0 {
			s.t.Errorf("%s has lost no response to a batch", p.name)
		}
	})
	for _, p := range all {
		valueUser{s, p}.retryBehindADelete(proxy)
	}
}

// clientReplica is a replica of a receipt, as a program describes it.
type clientReplica struct {
	Node, Outcome string
	Responded     bool
}

func responders(replicas []clientReplica) (count int) {
	for _, r := range replicas {
		if r.Outcome == "ok" && r.Responded {
			count++
		}
	}
	return count
}

// explainRequests checks the receipts of successes, and then those of failures beside a dead replica.
func (s *scenario) explainRequests() {
	// The last of three attempts at three nodes is often at the dead one.
	all := s.startClients(clientOptions{attempts: 3, timeout: 120})
	all.each(func(p *clientProgram) {
		call := p.must("receipts", fields{"stream": "receipts/" + p.name, "data": 1, "bucket": "receipts", "key": p.name})
		receipts := decoded[[][]clientReplica](p, call.result)
		if len(receipts) != 4 || slices.ContainsFunc(receipts, func(r []clientReplica) bool { return responders(r) != 3 }) {
			s.t.Errorf("%s has the receipts %s", p.name, call.result)
		}
	})
	s.nodes[2].kill()
	all.each(func(p *clientProgram) {
		for _, op := range slices.Repeat([]string{"append", "read", "put", "get"}, 2) {
			f := fields{"stream": "receipts/" + p.name, "data": 1, "bucket": "receipts", "key": p.name, "value": []byte("1"), "r": "all", "w": "all"}
			err := p.start(op, f, func(json.RawMessage) {}).wait()
			if err == nil || len(err.Replicas) != 3 || responders(err.Replicas) == 3 {
				s.t.Errorf("%s: %s beside a dead replica has the error %+v", p.name, op, err)
				continue
			}
			for _, r := range err.Replicas {
				if !strings.Contains(err.Message, r.Node+" "+r.Outcome) {
					s.t.Errorf("%s: the error of %s does not name %+v: %s", p.name, op, r, err.Message)
				}
			}
		}
	})
}

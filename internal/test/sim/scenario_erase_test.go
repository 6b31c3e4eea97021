package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	goclient "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/remains"
)

// filesWith lists the files of a machine that have any of some texts, compressed or not.
func (o *outage) filesWith(machine int, texts [][]byte) (found []string) {
	o.t.Helper()
	var markers []string
	for _, text := range texts {
		markers = append(markers, string(text))
	}
	for _, file := range o.c.machines[machine].disk.Files("/data") {
		finds, err := remains.Search(file.Path, file.Content, markers...)
		if err != nil {
			o.t.Fatal(err)
		}
		if len(finds) > 0 {
			found = append(found, file.Path)
		}
	}
	return found
}

// erased asks a node who may still have the events that a stream had at its deletion.
func (o *outage) erased(node int, at int64) (gone bool, why string) {
	o.t.Helper()
	a := o.client.do(context.Background(), request{node: node, method: http.MethodGet, path: "/v1/streams/" + rotten + "/erased", query: url.Values{"at": {strconv.FormatInt(at, 10)}}})
	var state struct{ Erased bool }
	if a.status != http.StatusOK || json.Unmarshal(a.body, &state) != nil {
		return false, a.detail()
	}
	return state.Erased, string(a.body)
}

// TestErase: events that were in tables, logs and hints, of a replica that missed some, are on no disk
// once the cluster says so. A node that is down keeps it from saying that, and is named.
func TestErase(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const events = 60
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.fillRotten("all", 0, events/2)
		o.restart(0)
		o.c.Stop(2)
		time.Sleep(10 * time.Second)
		o.fillRotten("quorum", events/2, events)
		// One more is also in the state of Paxos.
		conditional := goclient.Event{Data: strconv.AppendQuote(nil, rotValue(events, 1))}
		if _, err := o.libraryClient(2).AppendIf(t.Context(), rotten, []goclient.Event{conditional}, goclient.Condition{Match: "*"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		var secrets [][]byte
		for i := range events + 1 {
			secrets = append(secrets, []byte(rotValue(i, 1)[200:212]))
		}
		if len(o.filesWith(0, secrets)) < 2 || len(o.filesWith(1, secrets)) < 2 {
			t.Fatalf("files with events: %v and %v", o.filesWith(0, secrets), o.filesWith(1, secrets))
		}
		a := o.client.do(t.Context(), request{node: 1, method: http.MethodDelete, path: "/v1/streams/" + rotten})
		var deleted struct{ Timestamp int64 }
		if err := json.Unmarshal(a.body, &deleted); err != nil || deleted.Timestamp == 0 {
			t.Fatalf("delete: %s, %v", a.detail(), err)
		}
		time.Sleep(40 * time.Minute)
		if gone, why := o.erased(0, deleted.Timestamp); gone || !strings.Contains(why, "does not respond") {
			t.Errorf("a node is down: %t, %s", gone, why)
		}
		o.c.Start(2)
		o.write()
		began := time.Now()
		for {
			gone, why := o.erased(1, deleted.Timestamp)
			if gone {
				break
			}
			if time.Since(began) > time.Hour {
				t.Fatalf("after %s: %s", time.Since(began), why)
			}
			time.Sleep(5 * time.Second)
		}
		t.Logf("gone after %s", time.Since(began))
		for i := range 3 {
			if files := o.filesWith(i, secrets); len(files) > 0 {
				t.Errorf("machine %d has events in %v", i, files)
			}
		}
	})
}

// TestErasePrefix: the plan has streams that are visible, deleted, and only kept for undo. The
// cluster deletes a stream that was left out, and the proof covers one whose name no node remembers.
func TestErasePrefix(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		ctx, c := t.Context(), s.libraryClient(2)
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		var secrets [][]byte
		write := func(stream string) {
			t.Helper()
			value := rotValue(len(secrets), 1)
			secrets = append(secrets, []byte(value[200:212]))
			_, err := c.Append(ctx, stream, goclient.Event{Data: strconv.AppendQuote(nil, value)}, "all")
			check(err)
		}
		await := func(at int64) (missed string) {
			t.Helper()
			for began := time.Now(); ; time.Sleep(5 * time.Second) {
				waiting, err := c.PrefixErased(ctx, "web/", at)
				if err == nil && len(waiting) == 0 {
					return ""
				}
				if i := slices.IndexFunc(waiting, func(w goclient.Waiting) bool { return w.Missed != "" }); i >= 0 {
					return waiting[i].Missed
				}
				if time.Since(began) > time.Hour {
					t.Fatal(waiting, err)
				}
			}
		}
		write("web/truncated")
		s.warns(0, "TRUNCATE dunlin.events", "can be undone")
		for _, stream := range []string{"web/*", "web/deleted", "web/left out", "web0"} {
			write(stream)
		}
		secrets = secrets[:len(secrets)-1] // web0 stays
		s.restart(0)
		check(c.DeleteStream(ctx, "web/deleted", "all"))

		s.c.Stop(2)
		if plan, err := c.PlanErasure(ctx, "web/"); err == nil || !strings.Contains(err.Error(), "has not listed its streams") {
			t.Errorf("a node is down: %v, %v", plan, err)
		}
		s.c.Start(2)
		time.Sleep(time.Minute)
		plan, err := c.PlanErasure(ctx, "web/")
		check(err)
		if got := fmt.Sprint(plan.Streams); got != "[web/* web/deleted web/left out web/truncated]" {
			t.Fatalf("the plan has %s", got)
		}
		plan.Streams = slices.Delete(plan.Streams, 2, 3)
		check(c.ErasePrefix(ctx, plan, "quorum"))
		if missed := await(plan.At); missed != "" {
			t.Fatalf("the proof reports %q as missed", missed)
		}
		s.counts("dunlin.events", 1)
		time.Sleep(time.Minute)

		plan, err = c.PlanErasure(ctx, "web/")
		check(err)
		if slices.Contains(plan.Streams, "web/deleted") {
			t.Errorf("web/deleted should have lost its name by now: the plan has %q", plan.Streams)
		}
		check(c.ErasePrefix(ctx, plan, "quorum"))
		_, err = c.Append(ctx, "web/left out", goclient.Event{Data: []byte(`"later"`)}, "all")
		check(err)
		if missed := await(plan.At); missed != "" {
			t.Fatalf("the proof reports %q as missed", missed)
		}
		for i := range 3 {
			if files := s.filesWith(i, secrets); len(files) > 0 {
				t.Errorf("machine %d has events in %v", i, files)
			}
		}
		s.counts("dunlin.events", 2)
	})
}

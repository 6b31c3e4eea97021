package sim

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	dunlin "github.com/dunlindb/dunlin/client"
)

// TestARowWithoutAValueIsNoKey for HTTP, however CQL has made it.
func TestARowWithoutAValueIsNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		for _, statement := range []string{"DELETE value FROM dunlin.kv", "UPDATE dunlin.kv USING TTL 1 SET value = 0x01"} {
			s.must(Op{Kind: Put, Key: "k", Value: "v", Level: "all", Stamped: true})
			s.run("%s WHERE bucket = %s AND key = 'k'", statement, s.run("SELECT bucket FROM dunlin.kv")[0])
			time.Sleep(2 * time.Second)
			if got := s.must(Op{Kind: Get, Key: "k", Level: "all"}); got.Present {
				t.Errorf("after %s it is %q", statement, got.Value)
			}
		}
	})
}

func TestEachDoorReadsWhatTheOtherWrote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		http, ctx := s.goClient(1), t.Context()
		defer http.Close()
		_, err := http.Append(ctx, "a", dunlin.Event{Data: []byte(`[1]`)}, "all")
		err = errors.Join(err, http.Put(ctx, "b", "a", dunlin.Value{ContentType: "text/plain", Data: []byte("one")}, 0, "all"))
		s.run("INSERT INTO dunlin.events (stream, id, data) VALUES ('c', now(), '[2]')")
		s.run("INSERT INTO dunlin.kv (bucket, key, value) VALUES ('b', 'c', text_as_blob('two'))")
		page, ofPage := http.Page(ctx, "c", dunlin.ReadOptions{}, 10, "")
		value, ofValue := http.Get(ctx, "b", "c", "all")
		if err := errors.Join(err, ofPage, ofValue); err != nil || len(page.Events) != 1 {
			t.Fatal(page, err)
		}
		got := fmt.Sprintf("%s %s %s %s", s.run("SELECT data FROM dunlin.events WHERE stream = 'a'"),
			s.run("SELECT blob_as_text(value) FROM dunlin.kv WHERE value = text_as_blob('one') ALLOW FILTERING"), page.Events[0].Data, value.Data)
		if want := "['[1]'] ['one'] [2] two"; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	})
}

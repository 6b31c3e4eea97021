package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// mixedWrite is the i-th of a mix of writes, some of which are refused.
func mixedWrite(bucket string, i int, expires time.Time) client.Write {
	w := client.Write{Bucket: bucket, Key: fmt.Sprint("ü/\"\u2028 ", i), Value: client.Value{Data: []byte(strings.Repeat("\x00\xff", i))}}
	switch i % 20 {
	case 1:
		w.Delete = true
	case 3:
		w.Value.ContentType = `text/plain; charset="utf-8"`
	case 5:
		w.Value.ContentType = "no type"
	case 7:
		w.TTL = -time.Second
	case 9:
		w.Value.Expires, w.TTL = expires, client.KeepExpiry
	case 11:
		w.Key += "\xff"
	case 13:
		w.Value.Data = make([]byte, 2000)
	}
	return w
}

func TestSharedWritesEqualSingleOnes(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, func(c *Config) { c.ValueBytes = 1000 })
	const calls = writesMax + 20
	expires := time.Now().Add(time.Hour)
	sharing := f.goClient("", func(*client.Config) {})
	single := f.goClient("", func(c *client.Config) { c.Batching = client.BatchingOff })
	write := func(c *client.Client, w client.Write) error {
		if w.Delete {
			return c.Delete(t.Context(), w.Bucket, w.Key, "all")
		}
		return c.Put(t.Context(), w.Bucket, w.Key, w.Value, w.TTL, "all")
	}
	describe := func(w client.Write, err error) string {
		if p, ok := errors.AsType[*client.Problem](err); ok {
			return fmt.Sprint(p.Status, p.Type, p.MayHaveApplied)
		}
		v, readErr := single.Get(t.Context(), w.Bucket, w.Key, "")
		return fmt.Sprintf("%v %v %q %s %v", err, readErr, v.Data, v.ContentType, v.Expires)
	}

	var merged [calls]error
	var batch []client.Write
	var callers sync.WaitGroup
	for i := range calls {
		batch = append(batch, mixedWrite("batch", i, expires))
		callers.Go(func() { merged[i] = write(sharing, mixedWrite("merged", i, expires)) })
	}
	callers.Wait()
	if slices.Max(store.commits) == 1 {
		t.Error("no concurrent calls have shared a request")
	}
	failed, ok := errors.AsType[*client.WriteError](sharing.WriteMany(t.Context(), batch, "all"))
	if !ok {
		t.Fatal("WriteMany reports no failure")
	}
	for i := range calls {
		w := mixedWrite("single", i, expires)
		want := describe(w, write(single, w))
		for _, got := range []string{describe(mixedWrite("merged", i, expires), merged[i]), describe(batch[i], failed.Errs[i])} {
			if got != want {
				t.Errorf("write %d: %.200s, want %.200s", i, got, want)
			}
		}
	}
}

func TestTheGoClientKeepsAnExpiry(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	c, ctx := f.goClient("", func(*client.Config) {}), t.Context()
	read := func() client.Value {
		v, err := c.Get(ctx, "b", "k", "")
		many, manyErr := c.GetMany(ctx, "b", []string{"k"}, "")
		got, _ := json.Marshal(many)
		want, _ := json.Marshal([]client.Value{v})
		if err != nil || manyErr != nil || string(got) != string(want) || v.ExpiryUnknown {
			t.Fatalf("Get: %s, %v; GetMany: %s, %v", want, err, got, manyErr)
		}
		return v
	}
	for _, ttl := range []time.Duration{time.Hour, 0} {
		created, err := c.PutIf(ctx, "b", "k", client.Value{}, ttl, client.Condition{NoneMatch: true})
		if err != nil || created.Expires.IsZero() != (ttl == 0) {
			t.Fatalf("with the ttl %v: %+v, %v", ttl, created, err)
		}
		store.ahead.Add(int64(time.Minute))
		v := read()
		_, ifErr := c.PutIf(ctx, "b", "k", v, client.KeepExpiry, client.Condition{Match: v.Version})
		putErr := c.Put(ctx, "b", "k", read(), client.KeepExpiry, "")
		manyErr := c.WriteMany(ctx, []client.Write{{Bucket: "b", Key: "k", Value: read(), TTL: client.KeepExpiry}}, "")
		if err := errors.Join(ifErr, putErr, manyErr); err != nil || !read().Expires.Equal(created.Expires) {
			t.Errorf("the expiry %v has become %v: %v", created.Expires, read().Expires, err)
		}
		if err := c.Put(ctx, "b", "k", read(), 0, ""); err != nil || !read().Expires.IsZero() {
			t.Errorf("the ttl 0 has left the expiry %v: %v", read().Expires, err)
		}
		f.want(f.do("DELETE /v1/kv/b/k", ""), http.StatusOK)
	}
}

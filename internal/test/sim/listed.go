package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring/token"
)

// unlisted asks every node for the streams, once replicas are equal, and returns what differs from
// those that have an event on some disk which nothing hides.
func (c *Cluster) unlisted(x *client) string {
	streams := map[string]bool{}
	up := c.holders()
	if len(up) == 0 {
		return ""
	}
	for _, h := range up {
		t := h.View().Builtin(schema.EventsTable)
		for id := range token.RangeID(token.Ranges) {
			if err := visible(h, t, id, streams); err != nil {
				return err.Error()
			}
		}
	}
	var want []string
	for name := range streams {
		want = append(want, name)
	}
	slices.Sort(want)
	for _, i := range c.present() {
		a := x.do(context.Background(), request{node: i, method: http.MethodGet, path: "/v1/streams", query: url.Values{"limit": {"10000"}}})
		var page struct{ Streams []string }
		if a.status != http.StatusOK || json.Unmarshal(a.body, &page) != nil || !slices.Equal(page.Streams, want) {
			return fmt.Sprintf("node %d lists %q, but there are %q: %s", i, page.Streams, want, a.detail())
		}
	}
	return ""
}

// visible adds the streams of a range that have an event which a reader sees.
func visible(h *node.Node, t *schema.TableView, id token.RangeID, streams map[string]bool) error {
	heads := map[string]*record.Head{}
	return stored(h, t, id, func(k record.Key, _, fragment []byte) (bool, error) {
		name := string(k.Partition)
		if k.Space == record.SpaceHeads {
			heads[name] = &record.Head{}
			return true, record.DecodeHead(slices.Clone(fragment), heads[name])
		}
		var row record.Row
		if err := record.DecodeRow(fragment, &row); err != nil {
			return false, err
		}
		shadow := int64(record.NoShadow)
		if head := heads[name]; head != nil {
			shadow = head.ShadowAt(k.Suffix)
		}
		if row.LiveAt(shadow, time.Now().Unix()) {
			streams[name] = true
		}
		return true, nil
	})
}

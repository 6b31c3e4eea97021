package life

import (
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/event"
)

// A dense batch has so many bytes of one stream that its coordinator packs them as a block (ADR 104). It goes
// to the streams that all other actions use. Its events are few and large, since the model's cost is by rows.

const (
	// denseBytes of data are enough for a block.
	denseBytes = 20 << 10
	// denseJournalEvents are enough for a block by their number.
	denseJournalEvents = 100

	blockStoredWhole = "block that was stored whole"
	blockDecoded     = "block that was decoded"
)

// denseActions are taken beside other steps.
func denseActions() []action {
	return []action{
		{"append a dense batch", 10, (*world).appendDense},
		{"append a dense batch among stored events", 5, (*world).amendDensely},
		{"append a dense batch without --write", 3, (*world).appendDenseWithoutWrite},
		{"insert a dense batch by CQL", 2, (*world).insertDensely},
		{"load a journal densely", 1, func(w *world) { w.loadJournal(denseJournalEvents) }},
	}
}

// drawDense makes new events, the last of which has a time. The others precede it, at most a millisecond apart.
func (w *world) drawDense(stream string, last time.Time) []*draft {
	size := min(oneOf(w.draw, 1500, 2500, 7000), w.settings.EventBytes-300-w.settings.KeyBytes)
	drafts := make([]*draft, 1+oneOf(w.draw, 1, 1, 1, 3)*denseBytes/size)
	// A block that compresses well leaves room for others in the open run.
	padding := randomText(w.draw, size)
	varies := w.chance(4)
	for i := range drafts {
		d := w.newDraft(stream)
		d.time = last.Add(time.Duration(i+1-len(drafts)) * time.Millisecond).Truncate(time.Millisecond).UTC()
		d.id = event.KeyID(d.time, []byte(d.marker)).String()
		if varies {
			padding = randomText(w.draw, size)
		}
		d.pad(padding)
		drafts[i] = d
	}
	return drafts
}

// refill gives drafts other data, which are enough for a block.
func (w *world) refill(drafts []*draft) {
	padding := randomText(w.draw, 1+denseBytes/len(drafts))
	for _, d := range drafts {
		w.fill(d, 0)
		d.pad(padding)
	}
}

func (w *world) appendDense() {
	stream := w.drawStream()
	drafts := w.drawDense(stream, oneOf(w.draw, w.now(), w.drawTime()))
	switch w.draw.IntN(6) {
	case 0, 1:
		for _, d := range drafts {
			d.time, d.id = time.Time{}, ""
		}
	case 2:
		expires := w.now().Add(oneOf(w.draw, 30*time.Second, 3*time.Minute))
		for _, d := range drafts[w.draw.IntN(2):] {
			if !w.tables[eventsTable].keeps(stream) { // such a rule refuses a TTL
				d.expires = expires
			}
		}
	case 3: // the second batch lies among the events of the first
		w.sendDense(drafts)
		drafts = w.drawDense(stream, drafts[len(drafts)-1].time)
	}
	w.sendDense(drafts)
}

// amendDensely sends a batch that ends at a stored event, and replaces some events of its span, also deleted ones.
func (w *world) amendDensely() {
	stream := w.drawStream()
	anchor := w.drawEventOf(stream)
	if anchor == nil {
		return
	}
	drafts := w.drawDense(stream, anchor.time)
	var replaced []*draft
	rows := w.tables[eventsTable].partitions[stream]
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		r := rows[key]
		if r.id != "" && !r.at.from.Before(drafts[0].time) && !r.at.from.After(anchor.time) && len(replaced) < len(drafts)/2 {
			d := &draft{stream: stream, key: key, id: r.id, time: r.at.from, exact: true}
			w.fill(d, 0)
			replaced = append(replaced, d)
		}
	}
	w.sendDense(append(drafts, replaced...))
}

// sendDense sends the events of one stream at any level, and now and then again through any node.
func (w *world) sendDense(drafts []*draft) {
	r := w.streamRequest(http.MethodPost, drafts[0].stream, "/events")
	p := w.withWriteOptions(r, w.tables[eventsTable])
	if r.query.Has("receipt") { // which needs this form
		r.query.Set("ack", "each")
	}
	w.setLines(r, drafts, false)
	w.settleLines(r, drafts, p)
	// The model orders versions by the time of their requests, which a repeated Dunlin-Timestamp would contradict.
	if w.chance(5) && drafts[0].id != "" && r.header.Get("Dunlin-Timestamp") == "" {
		r.to = nil
		w.settleLines(r, drafts, p)
		w.happened("dense batch that was sent again")
	}
	// A crash resets a node's counters, so a later scrape may miss all its blocks.
	if w.report.Happened[blockStoredWhole] == 0 && r.to != nil {
		w.scrape(r.to)
	}
}

// insertDensely writes readings of one partition, a millisecond apart. The first is one that other actions use too.
func (w *world) insertDensely() {
	t := w.tables[readingsTable]
	partition, clustering := w.drawPartition(), w.drawClustering(t)-1
	w.insertRows(t, w.drawRowTTL(), denseJournalEvents, func() (string, int64) {
		clustering++
		return partition, clustering
	})
	w.happened("dense batch by CQL")
}

// appendDenseWithoutWrite is appendWithoutWrite for a dense batch.
func (w *world) appendDenseWithoutWrite() {
	w.asProducer(func(user limitedUser) {
		originals := w.drawDense(w.drawStream(), w.now())
		send := func(drafts []*draft, l level) (got *response, statuses []int) {
			r := w.requestOf(user, drafts[0].stream, l.name)
			r.needs = l.replicas
			w.setLines(r, drafts, false)
			got = w.send(r)
			w.age()
			return got, w.lineStatuses(got, len(drafts))
		}
		all := w.tables[eventsTable].promiseOf(w.settings.Replicas)
		got, statuses := send(originals, w.all())
		var others []*draft
		for i, d := range originals {
			w.settle(d, statuses[i], all, got)
			others = append(others, new(*d))
		}
		if got.status != http.StatusOK || all.copies == 0 {
			return
		}

		w.refill(others)
		got, statuses = send(others, level{oneOf(w.draw, "any", "one", "quorum"), w.settings.quorum()})
		for i, d := range originals {
			w.settleIgnored(d, others[i], statuses[i], got)
		}
		w.happened("dense batch that must replace nothing")
	})
}

// appendDensely is contest.append for a batch that has the contest's event among new ones.
func (c *contest) appendDensely(to *machine, l level) {
	w := c.w
	drafts := append(w.drawDense(c.partition, c.event.time), c.event)
	r := c.request(http.MethodPost, to, l)
	w.setLines(r, drafts, false)
	got := w.send(r)
	statuses := w.lineStatuses(got, len(drafts))
	failed := slices.IndexFunc(statuses, func(status int) bool { return status != http.StatusOK })
	if failed >= 0 {
		w.explainResponse(got, statuses[failed])
	}
	p := c.promise(failed < 0, l)
	for _, d := range drafts {
		c.storedEvent(d, p, got.began)
	}
	w.happened("dense batch around a pause")
}

# shellcheck shell=bash
# Clients and loaders neither lose an event nor store one twice.

plant "client: another event's acknowledgement counts" \
  --test ./client TestRetriesAfterABatch \
  --edit client/batch_request.go 's/ \&\& l.ID == m.name.id.String():/:/'

plant 'client: a refused retry says that the write was not applied' \
  --test ./client TestARefusedRetryKeepsTheDoubt \
  --edit client/request.go 's/ok \&\& r.inDoubt {/ok \&\& false {/'

plant 'client: a busy client sends few events of each stream in a request' \
  --test ./client TestABusyClientSendsHundredsOfEventsOfEachStream \
  --edit client/client.go 's/bytes: batchBytes/bytes: mergedReadsBytes/'

plant 'rewrites: go takes a superseded write for a success' \
  --test ./client TestRewriteVectors \
  --edit client/rewrite.go 's/|| !r.hasLost(err) {/|| true {/'

plant "life: a client's retry undoes what happened since its first attempt" \
  --test ./internal/test/sim/life TestRetriesUndoNothing \
  --edit client/rewrite.go 's/^\tif r.mayBeStored {/\tif false {/'

plant "rewrites: python's retry of an event undoes a delete" \
  --vectors \
  --edit sdk/python/src/dunlindb/_writer.py 's/^        if event.in_doubt:/        if False:/'

plant "rewrites: node's retry of an event undoes a delete" \
  --vectors \
  --edit sdk/node/src/write/sender.ts 's/^      if (pending.inDoubt) {/      if (pending.inFlight) {/'

plant "python: a batch's retry undoes the delete of a value" \
  --clients values \
  --edit sdk/python/src/dunlindb/_values.py 's/request.may_be_stored = write.in_doubt/request.may_be_stored = False/'

plant "node: a batch's retry undoes the delete of a value" \
  --clients values \
  --edit sdk/node/src/write/values.ts 's/mayBeStored: pending.inDoubt,/mayBeStored: false,/'

plant 'python: each attempt gives an event a new id' \
  --clients appends \
  --edit sdk/python/src/dunlindb/_writer.py 's/^        self._undecided.append(event)$/&; old = _codec.to_new_event(event.line); event.line = _codec.encode(old.stream, old.data, old.type, None, None)/'

plant 'python: a cursor is committed before the handler has run' \
  --clients group \
  --edit sdk/python/src/dunlindb/_consume/part.py 's/^        if piece.events and not await self._deliver(/        self.progress.after = piece.after or self.progress.after\n&/'

plant 'node: each attempt gives an event a new id' \
  --clients appends \
  --edit sdk/node/src/write/sender.ts 's/^        pending.attemptBegins(request.timestamp);$/& event.id = event.id.slice(0, -6) + Math.random().toString(16).slice(2, 8);/'

plant 'node: a cursor is committed before the handler has run' \
  --clients group \
  --edit sdk/node/src/consume/reader.ts 's/^      if (piece.events.length > 0 && /      lease.advance(piece.after ?? lease.commit.after, undefined);\n&/'

plant "rewrites: python's session follows a timestamp far ahead" \
  --vectors \
  --edit sdk/python/src/dunlindb/_session.py 's/if not request.rewritten_by_node:/if True:/'

plant 'vectors: node leaves the syntax of a query in a name' \
  --vectors \
  --edit sdk/node/src/net/cluster.ts 's/encodeURIComponent(value)/encodeURI(value)/'

plant 'load: a cancellation drops the lines that were taken' \
  --test ./client TestCanceledLoadSendsWhatItHasTaken \
  --edit client/load_end.go 's/conc.Sleep(later, loadStopTimeout)/conc.Sleep(later, 0)/'

plant 'log files: equal lines of one file become one event' \
  --test ./cmd/dunlin/internal/eventfile TestAKeyedAppendOfAnyBeginningRepeatsItsIDs \
  --edit cmd/dunlin/internal/eventfile/logtimes.go 's/uint32(s.line), first.hash/0, first.hash/'

plant 'ingest: a record without room is acknowledged' \
  --test ./internal/frontend/httpapi TestEachUserHasRoomForRefusals \
  --edit internal/frontend/httpapi/ingest/refuse.go 's/^\t\tb.g.metrics.notKept.Inc()/\t\tl.why, l.err = l.err, nil\n\t\treturn nil/'

plant 'ingest: a batch overtakes one that has stalled' \
  --test ./internal/test/sim TestARequestKeepsItsOrder \
  --edit internal/frontend/httpapi/ingest/sequence.go 's/if earlier == nil {/if true {/'

plant 'ingest: a damaged body counts as read' \
  --test ./internal/frontend/httpapi TestNoSuccessForWhatIsLost \
  --edit internal/frontend/httpapi/ingest/shipment.go 's/^\tcase isDamaged:/&\n\t\tstopped = nil/'

plant 'life and push: a retry is stored twice' \
  --life 2 'has the id|twice' \
  --edit internal/frontend/httpapi/push/id.go 's/sha256.Sum256(data)/sha256.Sum256(time.Now().AppendFormat(nil, time.RFC3339Nano))/'

plant 'soak: the end of a stream may be missing' \
  --test ./internal/bench/soak TestPositionsAreASet \
  --edit internal/bench/soak/positions.go 's/span{p.End, wanted.To}/span{}/'

plant 'soak: an unfinished check passes' \
  --test ./internal/bench/soak TestAnUnfinishedCheckIsNoPassAndNoLoss \
  --edit internal/bench/soak/report.go 's/, failure == nil)/, true)/'

plant 'ingest: large batches need no memory' \
  --test ./internal/frontend/httpapi TestLargeBatchesShareALimit \
  --edit internal/frontend/httpapi/ingest/grow.go 's/if !b.g.growing.Try(b.request.Holder, bytes) {/if false {/'

plant 'ingest: a slow stream waits for a large batch' \
  --test ./internal/frontend/httpapi TestSlowStreamsDoNotGrow \
  --edit internal/frontend/httpapi/ingest/grow.go 's/ \&\& b.arrived.Sub(b.opened) < cfg.GrowthTime//'

plant 'ingest: two versions of an event share a large batch' \
  --test ./internal/frontend/httpapi TestTwoVersionsOfAnEventDoNotShareALargeBatch \
  --edit internal/frontend/httpapi/ingest/collisions.go 's/>= t.previousEnd-1 {/>= 0 {/'

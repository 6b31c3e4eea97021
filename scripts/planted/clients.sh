# shellcheck shell=bash
# The clients of all languages, under the scenarios of internal/test/e2e.

plant 'python: each attempt gives an event a new id' \
  --clients appends \
  --edit sdk/python/src/dunlindb/_writer.py 's/^        event.error = error$/&; old = _codec.to_new_event(event.line); event.line = _codec.encode(old.stream, old.data, old.type, None, None)/'

plant 'python: a cursor is committed before the handler has run' \
  --clients group \
  --edit sdk/python/src/dunlindb/_consume/part.py 's/^        if piece.events and not await self._deliver(/        self.progress.after = piece.after or self.progress.after\n&/'

plant 'python: a refused retry says that the append was not applied' \
  --clients quorum \
  --edit sdk/python/src/dunlindb/_writer.py 's/own.may_be_applied = self.in_doubt/own.may_be_applied = error.may_be_applied/'

plant 'python: a tail resumes from its beginning' \
  --clients tail \
  --edit sdk/python/src/dunlindb/_tail.py 's/params\["after"\] = item.after/pass/'

plant 'python: a conditional put is repeated after a lost response' \
  --clients keys \
  --edit sdk/python/src/dunlindb/_conditional.py 's/repeatable or not error.may_be_applied/True/'

plant 'node: each attempt gives an event a new id' \
  --clients appends \
  --edit sdk/node/src/write/sender.ts 's/^        pending.inFlight = true;$/& event.id = event.id.slice(0, -6) + Math.random().toString(16).slice(2, 8);/'

plant 'node: a cursor is committed before the handler has run' \
  --clients group \
  --edit sdk/node/src/consume/reader.ts 's/^      if (piece.events.length > 0 && /      lease.advance(piece.after ?? lease.commit.after, undefined);\n&/'

plant 'node: a conditional append is repeated with a new id' \
  --clients aggregate \
  --edit sdk/node/src/write/conditional.ts 's/^    body: \(.*\),$/    body: () => ((final.id = final.id.slice(0, -6) + Math.random().toString(16).slice(2, 8)), \1),/'

plant 'node: a read ends after its first page' \
  --clients pages \
  --edit sdk/node/src/read/pages.ts 's/cursor = page.next;/cursor = undefined;/'

plant 'node: large integers are rounded' \
  --clients data \
  --edit sdk/node/src/core/json.ts 's/BigInt(value.slice(marker.length))/Number(value.slice(marker.length))/'

plant 'go: a refused retry says that the append was not applied' \
  --clients quorum \
  --edit client/request.go 's/ok \&\& r.inDoubt {/ok \&\& false {/'

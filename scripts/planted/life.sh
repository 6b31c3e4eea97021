# shellcheck shell=bash
# Faults of releases. No scenario is written for them: random lives must find each.

plant 'life: a damaged block condemns all rows around it' \
  --life 50 'wrong rows, such as .* is missing at' \
  --edit internal/replica/quarantine/stages.go 's|return \(q.env.Engine.DropDamage(.*)\)|return errors.Join(\1, q.env.Engine.Cut(g.Lower, g.Upper))|'

# A restart or damage excuses a full node, so with all faults hardly one life in thirty finds this bug.
plant 'life: a full node keeps a deleted stream' \
  --life 47 'the full machine [0-9]+ still has' --fault 'fill a disk' \
  --edit antientropy/hash.go 's/h.full = a.env.Engine.DiskShortfall() > 0/h.full = false/'

plant 'life: a lifted retention period keeps its cutoff' \
  --life 27 'the retention cutoff of .*, and its period asks for' \
  --edit internal/node/reopen/attempt.go 's/case len(due) > 0:/case false:/'

# A shortage must last before it ends an undo, and few do so during an unfinished merge. The last two
# edits let any shortage end it, which the model excuses unless a merge has begun.
plant 'life: a full disk takes the source of a merge' \
  --life 89 'wrong rows, such as .* is missing at' --fault 'fill a disk' \
  --edit internal/node/undo/merge.go 's/\.Then(l\.Hold())//' \
  --edit internal/node/undo/room.go 's/known && room < needed/false \&\& known \&\& room < needed/' \
  --edit internal/node/undo/relieve.go 's/err != nil || !s.isLasting(now)/err != nil || s.deficit() == 0/' \
  --edit internal/node/undo/relieve.go 's/ids := s.cure(now, kept, bytes)/ids := kept/'

# A clean stop flushes the log if it has rows to evict, so that damage to the log costs nothing. The last edit
# is no bug: it makes each stop skip the eviction, as a stop on a slow disk does.
plant 'life: a node starts without the end of its row log' \
  --life 90 'wrong rows, such as' --fault 'flip a bit at the end of a log' \
  --edit storage/acceptlog.go 's/range damaged {/range damaged[:0] {/' \
  --edit storage/checkpoint.go 's/return errOlderRows/return nil/' \
  --edit storage/engine.go '/^\t*e.evictAtStop()$/d'

plant 'life: a node starts with an older catalog' \
  --life 10 'it has the rows of another|stopped cleanly with catalog version' \
  --edit storage/laststop.go 's/metaDir)); err != nil/metaDir)); false/' \
  --edit internal/replica/tableids.go 's/table >= v.NextTable()/table >= v.NextTable() \&\& false/'

plant 'life: a rule spares the stream that is named as its prefix' \
  --life 9 'wrong rows, such as dunlin.events .* shows ' \
  --edit internal/node/expiry/round.go 's/if r.ranges.Has(tok.Range()) && /&string(name) != rule.Prefix \&\& /'

plant 'life: a resumed node acknowledges writes that lose to earlier ones' \
  --life 4 'wrong rows, such as [^:]*pause-[0-9]+-[0-9]+' --fault 'pause machines' \
  --edit coordinator/restamp.go 's/if len(newer) == 0 {/if true {/'

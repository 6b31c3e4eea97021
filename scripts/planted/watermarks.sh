# shellcheck shell=bash
# No event comes again after its watermark, and a tail's batches are bounded.

plant 'watermarks: the cursor ignores the middle of a slice' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/frontend/httpapi/tail/reader.go 's/d.cursor = d.cursor.Within(/_ = d.cursor.Within(/'

plant 'watermarks: a slow reader skips what the log has dropped' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/frontend/httpapi/tail/reader_shared.go 's/case b.number != d.shared.next:/case false:/'

plant 'watermarks: a reader in one slice joins another' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/frontend/httpapi/tail/reader_shared.go 's/Before(b.after)).Without(d.cursor.Halves())/Before(b.after))/'

plant 'watermarks: the log lowers the end of a slice' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/frontend/httpapi/tail/reader_shared.go 's/case b.mark != d.shared.mark:/case false:/'

plant 'watermarks: a range that stalls in the log moves on' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/frontend/httpapi/tail/reader_shared.go 's/return ranges.And(b.ranges)/return ranges/'

plant 'watermarks: a later page lowers the end of a slice' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/frontend/httpapi/tail/reader_alone.go 's/case span.Half != nil && page.Mark < span.Half.To:/case false:/'

plant 'watermarks: a stalled range forgets the middle of its slice' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/consumers/cursor/cursor.go 's/s.Ranges.And(standing), Half: s.Half}/s.Ranges.And(standing)}/'

plant 'watermarks: a cursor names a stream that its reader does not have' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/frontend/httpapi/tail/output.go 's/b.key(chunk\[len(chunk)-1\])/b.key(min(chunk[len(chunk)-1]+1, len(b.lines)-1))/'

plant 'watermarks: release 0.4 gets a cursor that it cannot read' \
  --test ./internal/consumers/cursor TestBounds \
  --edit internal/consumers/cursor/bound.go 's/if level >= schema.FeatureGroupReports {/if level >= 0 {/'

plant 'watermarks: a page is not in key order' \
  --test ./coordinator TestChangesResumeAfterAnyRow \
  --edit coordinator/changes.go 's/return bytes.Compare(a.Key, b.Key)/return 0/'

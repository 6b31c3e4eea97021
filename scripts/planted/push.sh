# shellcheck shell=bash
# Pushes from Loki's shippers.

plant 'push: positions start again in each element of a stream' \
  --test ./httpapi/internal/push TestRandomRequests \
  --edit httpapi/internal/push/convert.go 's/^\tlabels = withServiceName(normalize(labels))/&\n\tc.positions = positions{}/'

plant 'push: an id ignores its line' \
  --test ./httpapi/internal/push TestLinesOfAnInstantInSeparateRequests \
  --edit httpapi/internal/push/id.go 's/sha256.Sum256(data)/sha256.Sum256(nil)/'

plant 'push: lines that are lost are acknowledged' \
  --test ./httpapi/internal/push TestLostLinesAreNotAcknowledged \
  --edit httpapi/internal/push/response.go 's/case result.NotKept > 0:/case result.NotKept < 0:/'

plant 'push: a large request repeats positions' \
  --test ./httpapi/internal/push TestPositionsAreExact \
  --edit httpapi/internal/push/positions.go 's/return c.lines - 1/return 0/'

plant 'push: a time that has lost a digit is stored' \
  --test ./httpapi/internal/push TestEntries \
  --edit httpapi/internal/push/convert.go 's/time.Date(1991,/time.Date(1973,/'

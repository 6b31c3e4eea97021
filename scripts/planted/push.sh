# shellcheck shell=bash
# Pushes from Loki's shippers.

plant 'push: positions start again in each element of a stream' \
  --test ./internal/frontend/httpapi/push TestRandomRequests \
  --edit internal/frontend/httpapi/push/convert.go 's/^\tlabels = withServiceName(normalize(labels))/&\n\tc.positions = positions{}/'

plant 'push: an id ignores its line' \
  --test ./internal/frontend/httpapi/push TestLinesOfAnInstantInSeparateRequests \
  --edit internal/frontend/httpapi/push/id.go 's/sha256.Sum256(data)/sha256.Sum256(nil)/'

plant 'push: lines that are lost are acknowledged' \
  --test ./internal/frontend/httpapi/push TestLostLinesAreNotAcknowledged \
  --edit internal/frontend/httpapi/push/response.go 's/case result.NotKept > 0:/case result.NotKept < 0:/'

plant 'push: a large request repeats positions' \
  --test ./internal/frontend/httpapi/push TestPositionsAreExact \
  --edit internal/frontend/httpapi/push/positions.go 's/return c.lines - 1/return 0/'

plant 'push: a time that has lost a digit is stored' \
  --test ./internal/frontend/httpapi/push TestEntries \
  --edit internal/frontend/httpapi/push/convert.go 's/time.Date(1991,/time.Date(1973,/'

# shellcheck shell=bash
# Log files, arrays of records, and responses to shippers.

plant 'loading: a broken envelope is dropped without a trace' \
  --test ./internal/input/loosejson TestUnwrap \
  --edit internal/input/loosejson/envelope.go 's/ && isValid(u.held) {/ {/'

plant 'loading: a lost connection makes a record of an envelope invalid' \
  --test ./internal/input/loosejson TestUnwrapEndsNoRecordAtAReadError \
  --edit internal/input/loosejson/envelope.go 's/ && u.state != insideArray {/ {/'

plant 'loading: an offset that the layout lacks is ignored' \
  --test ./internal/input/timeparse TestFind \
  --edit internal/input/timeparse/find.go 's/p.layout == "" || strings.Contains(p.layout, "%H")/p.layout == ""/'

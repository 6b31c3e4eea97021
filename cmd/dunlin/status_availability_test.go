package main

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestStatusSaysWhatStillWorks(t *testing.T) {
	const status = `{"catalog_version":9,"availability":{"ranges":1024,"placements":[{"keyspaces":["dunlin","shop"],"levels":[
		{"level":"one","reads":{},"writes":{}},
		{"level":"local_quorum","datacenter":"dc2","reads":{},"writes":{"needed":["a"]}},
		{"level":"quorum","reads":{"needed":["a"]},"writes":{"needed":["a"]}},
		{"level":"all","reads":{"failing_ranges":768,"needed":["a"]},"writes":{"failing_ranges":1024}}]}]}}`
	const want = `
LEVEL                READS                       WRITES   ONE MORE FAILURE CAN STOP  KEYSPACES
one                  succeed                     succeed  -                          dunlin, shop
local_quorum in dc2  succeed                     succeed  writes                     dunlin, shop
quorum               succeed                     succeed  reads and writes           dunlin, shop
all                  FAIL in 768 of 1024 ranges  FAIL     reads                      dunlin, shop
`
	var out strings.Builder
	if err := printDecoded(&out, json.RawMessage(status), printStatus); err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("%v: the status is\n%s", err, &out)
	}
}

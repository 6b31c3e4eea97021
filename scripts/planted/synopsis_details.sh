# shellcheck shell=bash
# The shortcuts that version 2 of synopses allows, and the words of a filter on pushed lines.

# plant_detail NAME PACKAGE TEST FILE EDIT
plant_detail() { plant "details: $1" --test "./$2" "$3" --edit "$4" "$5"; }

# These take NAME TEST FILE EDIT, with the file in the package of that kind.
plant_detail_codec() { plant_detail "$1" internal/format/synopsis "$2" "internal/format/synopsis/$3" "$4"; }
plant_detail_scan() { plant_detail "$1" storage/internal/runs "$2" "storage/internal/runs/$3" "$4"; }
plant_detail_tally() { plant_detail "$1" internal/query/round "$2" "internal/query/$3" "$4"; }

# plant_detail_model NAME FILE EDIT
plant_detail_model() { plant_detail "$1" internal/query TestShortcutsForLinesEqualTheModel "$2" "$3"; }

plant_detail_codec 'a whole second is rounded up' TestDetailsDescribeTheirRows details.go 's/ticks + ticksPerSecond - 1/ticks + ticksPerSecond/'
plant_detail_codec 'a length counts the escapes' TestDetailsDescribeTheirRows details.go 's/line = jsontext.Text(.*/line = line[1 : len(line)-1]/'
plant_detail_codec 'each row has the keys of the first' TestDetailsDescribeTheirRows details.go 's/ || !bytes.Equal(key, b.keys\[expected\])//'
plant_detail_codec 'a stream ends a row early' TestDetailsDescribeTheirRows details.go 's/b.keep(name), rows: 1/b.keep(name)/'
plant_detail_codec 'nested metadata has only its outer key' TestRowsBeyondAGuaranteeCostOnlyThatDetail details.go "s/ || object\[at\] == '{'//"
plant_detail_codec 'nanoseconds never pass a second' TestRowsBeyondAGuaranteeCostOnlyThatDetail details.go 's/b.pastSecond = 1//'

plant_detail_scan 'a second at the end of the span lies outside' TestColumnScanEqualsWalk columns_details.go 's/case s.span.times.meets(at):/case false:/'
plant_detail_scan 'no other run has a second' TestColumnScanEqualsWalk columns_details.go 's/s.contests(at) || //'
plant_detail_scan 'a pack has the details of the previous pack' TestColumnScanEqualsWalk columns_batch.go \
  's/^\tb.details = details{}/if !c.described || len(b.details.seconds) != c.reader.Rows() { & }/'
plant_detail_scan 'a synopsis has as many rows as its pack' TestWrongSynopsesCostOnlyTime columns_batch.go 's/b.pack.Header.Rows != c.reader.Rows()/false/'
plant_detail_scan 'a build copies old synopses' TestBackfillRenewsOldSynopses describe.go 's/ && j.copied.reader.Version() == .*/:/'
plant_detail_scan 'version 2 does not wait for its format' TestBackfillRenewsOldSynopses synopses.go 's/case s.LogsRows():/case true:/'
plant_detail_scan 'a tombstone is a witness' TestWitnessProvesOnlyLiveRows witness.go 's/ || !w.reader.Plain()//'
plant_detail_scan 'an expired row is a witness' TestWitnessProvesOnlyLiveRows witness.go 's/Expires() <= now/Expires() < now/'
plant_detail_scan 'a row of another stream is a witness' TestWitnessProvesOnlyLiveRows witness.go 's/int(streams.Codes\[row\]) == code/row >= 0/'
plant_detail_scan 'a witness overlooks other sources' TestWitnessProvesOnlyLiveRows witness.go 's/other.extent.overlaps(times)/false/'
plant_detail_scan 'a witness overlooks ordinary keys' TestWitnessProvesOnlyLiveRows witness.go 's/return it.lacksOrdinaryKeys()/return true/'
plant_detail 'a name outlives its erasure' storage TestWipeOfDetails storage/internal/runs/synopses.go \
  's/src.synopsisKey(key), encoded, nil/src.synopsisKey(key), old.encoded, nil/'
plant_detail 'a deleted stream has a witness' storage TestDeletedStreamIsNotProvenLive storage/slice_witness.go 's/if len(out.Head) > 0 || /if /'
plant_detail 'a trimmed stream has a witness' storage TestDeletedStreamIsNotProvenLive storage/slice_witness.go 's/ || r.state.runs != nil//'

plant_detail_tally 'seconds serve any offset' TestDetailsSpareTimesAndData logql/grid.go 's/ && whole(shift)//'
plant_detail_tally 'the first line of a kind has no length' TestDetailsSpareTimesAndData logql/tally.go 's/if p.lengths != nil && /if false \&\& /'
plant_detail_tally 'an array has the length of its line' TestDetailsSpareTimesAndData logql/projection.go 's/ || (p.needs.length && !p.program.onLabels)//'
plant_detail_tally 'metadata is never renamed' TestDetailsSpareTimesAndData logql/projection_details.go 's/ || strings.HasPrefix(rest, extractedSuffix)//'
plant_detail_tally 'a series of all labels lacks the metadata' TestDetailsSpareTimesAndData logql/projection_details.go 's/ && !p.program.keepsRest//'
plant_detail_tally 'a chart counts a row in the first series' TestBatchesEqualRows logql/tally_chart.go 's/if o.kind == sampled && place/if place/'
plant_detail_tally 'a digest depends on the packing' TestBatchesEqualRows logql/projection_details.go 's/!p.sparing || //'

plant_detail_model 'no listed stream has a sought label' internal/query/absent.go 's/withoutLabelsOf(absent, \[\]byte(name))/withoutLabelsOf(absent, []byte(name[:0]))/'
plant_detail_model 'no stream under a prefix has a sought label' internal/query/namefilter/namefilter.go 's/return p.bears(name)/return false/'
plant_detail_model 'a candidate has no metadata' internal/query/logql/plan_words.go 's/u.setPushedLabels(data, false)//'
plant_detail_model 'a line has the second of its id' storage/internal/runs/describe.go 's/restOf(key.Suffix)/0/'

# plant_absent NAME EDIT
plant_absent() { plant_detail "$1" internal/query TestLabelOfOneStreamIsNotAbsent internal/query/absent.go "$2"; }

plant_absent 'one replica says that a label is absent' 's/, Level: &s.Level//'
plant_absent 'the first page says that a label is absent' 's/if page.Next == nil {/if true {/'
plant_absent 'an unfinished listing says that a label is absent' 's/return nil$/return absent/'

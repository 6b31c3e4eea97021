# shellcheck shell=bash
# Reason codes, and the words that release 0.5 needs.

plant 'reasons: a verdict is sent without its reason' \
  --test ./wire TestTheReasonDecidesAndOtherwiseTheOldWords \
  --edit wire/payload.go 's/uint64(v.Reason)<<reasonShift | //'

plant 'reasons: a full disk of release 0.5 is not recognized' \
  --test ./wire TestTheReasonDecidesAndOtherwiseTheOldWords \
  --edit wire/disk.go 's/return oldtext.DiskFull(v.Detail)/return false/'

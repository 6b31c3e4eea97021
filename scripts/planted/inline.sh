# shellcheck shell=bash
# Point reads that run inline, and that decode a part of a pack.

plant 'inline: one row is sought without the text of earlier groups' \
  --test ./storage/internal/runs/pack TestOneValueIsValue \
  --edit storage/internal/runs/pack/table_reader.go 's/locateStrings(needed, /locateStrings(needed[len(needed)-1:], /'

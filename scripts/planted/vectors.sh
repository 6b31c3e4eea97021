# shellcheck shell=bash
# The rules that the clients share, under the test vectors in sdk/vectors.

plant 'vectors: go takes a redirected write for a success' \
  --test ./client TestErrorVectors \
  --edit client/redirect.go 's/if last.Method != req.Method /if false /'

plant "vectors: go puts any group's name into a path" \
  --test ./client TestNameVectors \
  --edit client/group.go 's/groupsync.CheckName(name); err != nil/groupsync.CheckName("g"); err != nil/'

plant "vectors: python's ids lose their order at a byte's sign" \
  --vectors \
  --edit sdk/python/src/dunlindb/_ids.py 's/^_COUNTER_FLIP = .*/_COUNTER_FLIP = 0x0080800080000000/'

plant 'vectors: node leaves the syntax of a query in a name' \
  --vectors \
  --edit sdk/node/src/net/cluster.ts 's/encodeURIComponent(value)/encodeURI(value)/'

# A pattern of each unit, in lower case, and its seconds or bytes. Any other unit counts 1.
duration:
  ns: 1.0e-9
  '[uµμ]s': 1.0e-6
  ms|msec|milliseconds?: 0.001
  m|mins?|minutes?: 60
  h|hrs?|hours?: 3600
  d|days?: 86400
  w|weeks?: 604800
  y|years?: 31536000
size:
  k|ki|kib(ps)?: 1024
  m|mi|mib(ps)?: 1048576
  g|gi|gib(ps)?: 1073741824
  t|ti|tib(ps)?: 1099511627776
  kb(ps)?: 1000
  mb(ps)?: 1000000
  gb(ps)?: 1000000000
  tb(ps)?: 1000000000000

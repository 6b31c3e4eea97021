# The forms of the values in settings.txt. The chart matches a whole value, without its white space and
# without regard to case. A pattern must accept whatever a node accepts: TestChartForms in config checks that.
text: {pattern: '.*', give: one value}
list: {pattern: '.*', give: a list of plain values}
bool: {pattern: 'true|t|1|yes|on|false|f|0|no|off', give: true or false}
int: {pattern: '[+-]?\d+', give: a whole number}
percent: {pattern: '[+-]?\d+%?', give: a whole number}
size: {pattern: '\+?[\d_.]+(e[+-]?\d+)?([kmgt]i?b?|b|bytes?)?', give: a size such as 1MiB}
# Mb and Mbps are bits, and M may be months, so a node refuses those units.
rate:
  pattern: '\+?[\d_.]+(e[+-]?\d+)?(([kmgt]i?(?-i:B)?|(?-i:[kmgt])i?b|b|bytes?)?(/(s|sec|second))?|([kmgt]i?)?(?-i:Bps))'
  give: a rate in bytes, such as 64MiB/s
share: {pattern: '\+?[\d_.]+(e[+-]?\d+)?([kmgt]i?b?|b|bytes?|%)?', give: a size or a percentage}
memory: {pattern: 'auto|\+?[\d_.]+(e[+-]?\d+)?([kmgt]i?b?|b|bytes?|%)?', give: 'a size, a percentage or auto'}
duration:
  pattern: '[+-]?(0|([\d_.]+(e[+-]?\d+)?([nuµμm]s|msec|[shdwy]|(?-i:m)|(millisecond|sec|second|min|minute|hr|hour|day|week|year)s?))+)'
  give: a duration with a unit, such as 5s
# These settings have forms of their own.
cluster_name: {pattern: '.+', give: a name}
log.level: {pattern: '(debug|info|warn|error)([+-]\d+)?', give: 'debug, info, warn or error'}
log.format: {pattern: '(?-i:text|json)', give: text or json}
storage.durability: {pattern: '(?-i:sync|periodic)', give: sync or periodic}

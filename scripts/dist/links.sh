#!/usr/bin/env bash
# links.sh DIR: prints PAGE:TARGET for each link to a file in the Markdown pages under DIR.
# It skips code, in which a generic call such as f[T](x) looks like a link.
set -euo pipefail
# shellcheck disable=SC2016 # the backticks are Markdown's
code='(?ms:^ *```.*?^ *```)|`[^`\n]*`'
link='\]\(\K[^):#\n]+(?=[)#])'
grep -rzoP --include='*.md' "(?:$code)(*SKIP)(*FAIL)|$link" "$1" | tr '\0' '\n'

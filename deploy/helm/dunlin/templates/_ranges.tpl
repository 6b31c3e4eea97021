{{/* The number of a well-formed value, in seconds or bytes: 5400 for 1h30m. It takes a list of the chart's files, a form and the value. */}}
{{- define "dunlin.number" -}}
{{- $units := get ((first .).Get "files/units.yaml" | fromYaml) (ternary "duration" "size" (eq (index . 1) "duration")) -}}
{{- $text := regexReplaceAll `[\s\pZ_]` (last . | toString | lower) "" -}}
{{- $digits := `[\d.]+(e[+-]?\d+)?` -}}
{{- $sum := 0.0 -}}
{{- range $term := regexFindAll (print $digits `\pL*`) $text -1 -}}
  {{- $number := regexFind $digits $term -}}
  {{- $factor := 1 -}}
  {{- range $pattern, $unit := $units -}}
    {{- if regexMatch (printf "^(%s)$" $pattern) (trimPrefix $number $term) -}}
      {{- $factor = $unit -}}
    {{- end -}}
  {{- end -}}
  {{- $sum = addf $sum (mulf $number $factor) -}}
{{- end -}}
{{- mulf $sum (ternary -1 1 (hasPrefix "-" $text)) -}}
{{- end -}}

{{/* Refuses the well-formed .value of the setting .key if it lies outside the setting's range. */}}
{{- define "dunlin.checkRange" -}}
{{- $range := get (.files.Get "files/ranges.yaml" | fromYaml) .key -}}
{{- $text := toString .value | trim | lower -}}
{{- if and $range (ne $text "auto") -}}
  {{- $n := include "dunlin.number" (list .files .kind $text) | float64 -}}
  {{- $advice := "" -}}
  {{- if and (hasSuffix "%" $text) (ne .kind "percent") -}}
    {{- if or (le $n 0.0) (gt $n 100.0) -}}
      {{- $advice = "a percentage above 0% and up to 100%" -}}
    {{- end -}}
  {{- else if and $range.zero (eq $n 0.0) -}}
  {{- else if lt $n (include "dunlin.number" (list .files .kind $range.least) | float64) -}}
    {{- $advice = ternary "more than 0" (print "at least " $range.least) (toString $range.least | hasSuffix "ns") -}}
  {{- else if and $range.most (gt $n (include "dunlin.number" (list .files .kind $range.most) | float64)) -}}
    {{- $advice = print "at most " $range.most -}}
  {{- else if and (ne $n (floor $n)) (regexMatch `\d$` $text) -}}
    {{- $advice = "a unit, or a whole number" -}}
  {{- else if $range.step -}}
    {{- $steps := divf $n (include "dunlin.number" (list .files .kind $range.step)) -}}
    {{- if ne $steps (floor $steps) -}}
      {{- $advice = print "a multiple of " $range.step -}}
    {{- end -}}
  {{- end -}}
  {{- if $advice -}}
    {{- fail (printf "config.%s is %s: give %s" .key (toJson .value) $advice) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Refuses settings that are each valid, but do not fit together or into the pod's memory .limit. */}}
{{- define "dunlin.checkCombinations" -}}
{{- if ne (empty (dig "tls.cert_file" "value" "" .flat)) (empty (dig "tls.key_file" "value" "" .flat)) -}}
  {{- fail "config.tls.cert_file must be set together with config.tls.key_file: give both, or neither" -}}
{{- end -}}

{{- $ranges := .files.Get "files/ranges.yaml" | fromYaml -}}
{{- $lag := dig "antientropy.purge_lag" "value" "" .flat | default (get $ranges "antientropy.purge_lag").default -}}
{{- $halfLag := divf (include "dunlin.number" (list .files "duration" $lag)) 2 -}}
{{- range list "clock.max_skew" "timeouts.write" "timeouts.cql" -}}
  {{- $value := dig . "value" "" $.flat | default (get $ranges .).default -}}
  {{- if gt (include "dunlin.number" (list $.files "duration" $value) | float64) $halfLag -}}
    {{- fail (printf "config.antientropy.purge_lag is %s: give at least twice config.%s, which is %s" $lag . $value) -}}
  {{- end -}}
{{- end -}}

{{- $budget := dig "memory.budget" "value" "" .flat | toString -}}
{{- if hasSuffix "%" $budget -}}
  {{- /* In Kubernetes, M means MB. */ -}}
  {{- $limit := include "dunlin.number" (list .files "size" (regexReplaceAll `[kMGT]$` (toString .limit) "${0}B")) -}}
  {{- $bytes := mulf $limit (include "dunlin.number" (list .files "percent" $budget)) 0.01 -}}
  {{- $least := (get $ranges "memory.budget").least -}}
  {{- if lt $bytes (include "dunlin.number" (list .files "size" $least) | float64) -}}
    {{- fail (printf "config.memory.budget is %s of %v, but a node needs at least %s: raise resources.limits.memory" $budget .limit $least) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

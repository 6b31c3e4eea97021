{{/* 45 characters leave room for "-backup" in a CronJob's name, which may have 52. */}}
{{- define "dunlin.name" -}}
{{- $name := ternary .Release.Name (printf "%s-dunlin" .Release.Name) (contains "dunlin" .Release.Name) -}}
{{- default $name .Values.fullnameOverride | replace "." "-" | trunc 45 | trimSuffix "-" -}}
{{- end -}}

{{/* The domain under which each pod has its name. */}}
{{- define "dunlin.podDomain" -}}
{{ include "dunlin.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "dunlin.serviceHost" -}}
{{ include "dunlin.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "dunlin.releaseLabels" -}}
app.kubernetes.io/name: dunlin
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* The component keeps the jobs' pods out of the Services and the disruption budget. */}}
{{- define "dunlin.nodeLabels" -}}
{{ include "dunlin.releaseLabels" . }}
app.kubernetes.io/component: node
{{- end -}}

{{- define "dunlin.labels" -}}
{{ include "dunlin.releaseLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* An upgrade with --reuse-values lacks the values that the chart has gained since. */}}
{{- define "dunlin.updateStrategy" -}}
{{ default "RollingUpdate" .Values.updateStrategy }}
{{- end -}}

{{/* What the containers of the nodes and the jobs share. */}}
{{- define "dunlin.container" -}}
{{- $repository := required "image.repository is not set. No Dunlin image is published: push the one from \"make dist\" to your registry, and name it here (docs/kubernetes.md)" .Values.image.repository -}}
{{- if contains ":" (base $repository) -}}
  {{- fail (printf "image.repository is %q, which includes a tag or a digest: put the tag into image.tag" $repository) -}}
{{- end -}}
image: {{ printf "%s:%s" $repository (default .Chart.AppVersion .Values.image.tag) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
{{- end -}}

{{/* What their pods share. Service links would be DUNLIN_* variables. */}}
{{- define "dunlin.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/*
Adds the settings and groups of .group to the dict .flat, under keys such as memory.budget. A node ignores
the case of a key, and takes a dot for a level. So two keys that differ for Helm may be one setting.
*/}}
{{- define "dunlin.flatten" -}}
{{- range $name, $value := .group -}}
  {{- $key := printf "%s%s" $.prefix $name -}}
  {{- if hasKey $.flat (lower $key) -}}
    {{- fail (printf "config.%s is given twice, counting the chart's own settings: write it in lower case and nested, as in memory: {budget: 1GiB}" $key) -}}
  {{- end -}}
  {{- $_ := set $.flat (lower $key) (dict "key" $key "value" $value) -}}
  {{- if kindIs "map" $value -}}
    {{- include "dunlin.flatten" (dict "group" $value "prefix" (printf "%s." $key) "flat" $.flat) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* A node does not start with an unknown setting or an invalid value, so the chart refuses those before any pod restarts. */}}
{{- define "dunlin.checkSettings" -}}
{{- $known := .files.Get "files/settings.txt" | fromYaml -}}
{{- $forms := .files.Get "files/forms.yaml" | fromYaml -}}
{{- $groups := list -}}
{{- range keys $known -}}
  {{- $groups = append $groups (splitList "." . | first) -}}
{{- end -}}
{{- range $key, $given := .flat -}}
  {{- $value := $given.value -}}
  {{- $isNull := kindIs "invalid" $value -}}
  {{- if not (hasKey $known $key) -}}
    {{- if not (or (kindIs "map" $value) (and $isNull (has $key $groups))) -}}
      {{- fail (printf "config.%s is not a setting of Dunlin: correct or remove it (docs/reference/configuration.md)" $given.key) -}}
    {{- end -}}
  {{- else if not $isNull -}}
    {{- $kind := get $known $key -}}
    {{- $form := get $forms $key | default (get $forms $kind) -}}
    {{- $text := ternary $value (toJson $value) (kindIs "string" $value) -}}
    {{- $matches := regexMatch (printf "(?i)^(%s)$" $form.pattern) (regexReplaceAll `[\s\pZ]` $text "") -}}
    {{- if or (not $matches) (kindIs "map" $value) (and (kindIs "slice" $value) (ne $kind "list")) -}}
      {{- fail (printf "config.%s is %s: give %s" $given.key (toJson $value) $form.give) -}}
    {{- end -}}
    {{- include "dunlin.checkRange" (dict "files" $.files "key" $key "kind" $kind "value" $value) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* dunlin.yaml: the user's settings and the chart's. */}}
{{- define "dunlin.config" -}}
{{- $config := deepCopy .Values.config -}}
{{- $flat := dict -}}
{{- include "dunlin.flatten" (dict "group" $config "prefix" "" "flat" $flat) -}}
{{- range $key, $given := $flat -}}
  {{- if has (splitList "." $key | first) (list "bootstrap" "data_dir" "join" "join_token" "join_token_file" "listen") -}}
    {{- fail (printf "config.%s cannot be set: the chart manages it. Remove it from your values" $given.key) -}}
  {{- end -}}
{{- end -}}
{{- include "dunlin.checkSettings" (dict "flat" $flat "files" .Files) -}}
{{- if dig "advertise.host" "value" "" $flat -}}
  {{- fail "config.advertise.host cannot be set: each pod advertises its own name. Remove it from your values" -}}
{{- end -}}
{{- if and (hasKey $flat "zone") .Values.zoneLabel -}}
  {{- fail "config.zone and zoneLabel are both set: set zoneLabel to \"\", or remove config.zone" -}}
{{- end -}}
{{- if and (dig "memory.budget" "value" "" $flat | toString | hasSuffix "%") (not (dig "limits" "memory" "" (default dict .Values.resources))) -}}
  {{- fail "config.memory.budget is a percentage, but resources.limits.memory is not set, so it would be a share of the whole machine: set the limit, or give the budget as a size" -}}
{{- end -}}
{{- /* A variable may set the other part of a combination. */ -}}
{{- if not (contains "DUNLIN_" (toJson .Values.extraEnv)) -}}
  {{- include "dunlin.checkCombinations" (dict "flat" $flat "files" .Files "limit" (dig "limits" "memory" "" (default dict .Values.resources))) -}}
{{- end -}}

{{- $hosts := dig "http" "hosts" list $config -}}
{{- if kindIs "string" $hosts -}}
  {{- $hosts = splitList "," $hosts -}}
{{- end -}}
{{- $name := include "dunlin.name" . -}}
{{- range list $name (printf "%s-nodes" $name) -}}
  {{- $inNamespace := printf "%s.%s" . $.Release.Namespace -}}
  {{- $hosts = concat $hosts (list . $inNamespace (printf "%s.svc" $inNamespace) (printf "%s.svc.%s" $inNamespace $.Values.clusterDomain)) -}}
{{- end -}}

{{- $own := dict "listen" (dict "host" "0.0.0.0") "http" (dict "hosts" $hosts) "join_token_file" "/etc/dunlin/join/token" -}}
{{- $all := mergeOverwrite (dict "cluster_name" $name) $config $own -}}
{{- include "dunlin.flatten" (dict "group" $all "prefix" "" "flat" dict) -}}
{{- toYaml $all -}}
{{- end -}}

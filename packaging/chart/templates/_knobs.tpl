{{/* The flags for the user's knobs, and for those that the rest of the chart depends on. */}}
{{- define "snakepit.flags" }}
{{- $knobs := include "snakepit.knobs" . | fromJson }}
{{- $fixed := dict
  "bootstrap_expect" (min 7 .Values.replicas)
  "join" (printf "%s-nodes.%s.svc" (include "snakepit.name" .) .Release.Namespace)
  "cluster_secret_file" "/etc/snakepit/secret"
  "data_dir" "/var/lib/snakepit/data"
  "http_listen" "0.0.0.0:8080"
  "health_listen" "0.0.0.0:8081" }}
{{- range keys $knobs }}
{{- if hasKey $fixed . }}{{ fail (printf "remove knobs.%s: the chart sets that knob itself" .) }}{{ end }}
{{- end }}
{{- if and .Values.zoneFrom (hasKey $knobs "zone") }}{{ fail "remove knobs.zone: with zoneFrom, each pod has its own" }}{{ end }}
{{- $defaults := dict }}
{{- if not (or $knobs.http_tls_cert (hasKey $knobs "http_tls_auto") (hasKey $knobs "http_plain")) }}
{{- if contains "--set=http_plain=true" (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "snakepit.name" .) | toJson) }}
{{- fail "the callers of this release use plain HTTP: keep that with --set knobs.http_plain=true, or encrypt the port with --set knobs.http_tls_auto=true" }}
{{- end }}
{{- $_ := set $knobs "http_tls_auto" "true" }}
{{- end }}
{{- if eq (include "snakepit.scheme" .) "http" }}{{ $_ := set $defaults "http_plain" true }}{{ end }}
{{- if eq (toString $knobs.http_tls_auto) "true" }}{{ $_ := set $knobs "http_hosts" (include "snakepit.hosts" .) }}{{ end }}
{{- if (.Values.serviceMonitor).enabled }}{{ $_ := set $defaults "health_metrics" true }}{{ end }}
{{- range $name, $value := mergeOverwrite $defaults $knobs $fixed }}
- {{ printf "--set=%s=%v" $name $value | quote }}
{{- end }}
{{- end }}

{{- define "snakepit.scheme" }}
{{- $knobs := include "snakepit.knobs" . | fromJson }}
{{- $declines := and (eq (toString $knobs.http_tls_auto) "false") (not $knobs.http_tls_cert) (not (hasKey $knobs "http_plain")) }}
{{- if or (eq (toString $knobs.http_plain) "true") $declines }}http{{ else }}https{{ end }}
{{- end }}

{{/* The names in the certificate of http_tls_auto: the user's, the Service's and the ingress's. */}}
{{- define "snakepit.hosts" }}
{{- $name := include "snakepit.name" . }}
{{- $inCluster := printf "%s.%s" $name .Release.Namespace }}
{{- $all := list (include "snakepit.knobs" . | fromJson).http_hosts $name $inCluster (print $inCluster ".svc") (print $inCluster ".svc.cluster.local") }}
{{- range (.Values.ingress).hosts }}{{ $all = append $all .host }}{{ end }}
{{- compact $all | join "," }}
{{- end }}

{{/* The value knobs, which has the form of snakepit.yaml, as a JSON object of the names and texts that --set takes. */}}
{{- define "snakepit.knobs" }}
{{- $knobs := .Values.knobs | default dict }}
{{- $flat := dict }}
{{- include "snakepit.flatten" (dict "into" $flat "prefix" "" "knobs" (omit $knobs "pools" "pool_config")) }}
{{- include "snakepit.flatten" (dict "into" $flat "prefix" "pools.default." "knobs" $knobs.pool_config) }}
{{- range $name, $pool := $knobs.pools }}
{{- if kindIs "slice" $knobs.pools }}{{ $name = required "each pool in the list knobs.pools needs a name" $pool.name }}{{ end }}
{{- include "snakepit.flatten" (dict "into" $flat "prefix" (printf "pools.%v." $name) "knobs" (omit ($pool | default dict) "name")) }}
{{- end }}
{{- toJson $flat }}
{{- end }}

{{/* A map is a group of knobs, as in sandbox: {preload: [json]}, unless its knob takes a map. */}}
{{- define "snakepit.flatten" }}
{{- $takeMaps := list "env" "adapter_env" "python_extra_env" "adapter_args" "weights" "jwt_roles" }}
{{- range $name, $value := .knobs }}
{{- $isDotted := contains "." $name }}
{{- if not $isDotted }}{{ $name = lower $name | replace "-" "_" }}{{ end }}
{{- $key := print $.prefix $name }}
{{- if kindIs "invalid" $value }}
{{- else if and (kindIs "map" $value) (not (has $name $takeMaps)) (not $isDotted) }}
{{- include "snakepit.flatten" (dict "into" $.into "prefix" (print $key "_") "knobs" $value) }}
{{- if eq $name "sandbox" }}{{ $_ := set $.into $key "true" }}{{ end }}
{{- else if and (eq $name "socket_mode") (not (kindIs "string" $value)) }}
{{- /* Helm has read 660 as a decimal number, and 0660 as an octal one, which is below 512. */}}
{{- $_ := set $.into $key (printf (ternary "%04o" "%d" (lt (int $value) 512)) (int $value)) }}
{{- else }}
{{- $_ := set $.into $key (include "snakepit.text" $value) }}
{{- end }}
{{- end }}
{{- end }}

{{/* A value as a flag has it. toJson keeps a large number from getting an exponent. */}}
{{- define "snakepit.text" }}
{{- if kindIs "slice" . }}
{{- $items := list }}
{{- range . }}{{ $items = append $items (include "snakepit.text" .) }}{{ end }}
{{- ternary (toJson $items) (join "," $items) (contains "," (join "" $items)) }}
{{- else if kindIs "string" . }}{{ . }}
{{- else }}{{ toJson . }}
{{- end }}
{{- end }}

{{/*
Unless shutdown_timeout is set, a stop first waits for running jobs, for stream_timeout at most. It gives shutdown_timeout to the moves,
to the running calls, and to the last checkpoints, which get 30 s at least. Ten more seconds cover the preStop hook and the end of the workers.
*/}}
{{- define "snakepit.gracePeriod" }}
{{- $knobs := include "snakepit.knobs" . | fromJson }}
{{- $timeout := include "snakepit.seconds" ($knobs.shutdown_timeout | default "10s") | int }}
{{- $needed := add 10 $timeout $timeout (max $timeout 30) }}
{{- if not $knobs.shutdown_timeout }}
{{- /* A call_timeout raises stream_timeout, and a word such as never stands for the host's longest wait. */}}
{{- $jobs := include "snakepit.seconds" ($knobs.stream_timeout | default "15m") | int | default 2592000 }}
{{- if and $knobs.call_timeout (not $knobs.stream_timeout) }}{{ $jobs = max $jobs (include "snakepit.seconds" $knobs.call_timeout | int | default 2592000) }}{{ end }}
{{- $needed = add $needed $jobs }}
{{- end }}
{{- max $needed .Values.terminationGracePeriodSeconds }}
{{- end }}

{{/* The seconds of a text such as 90, 1m30s or "2 minutes", rounded up. */}}
{{- define "snakepit.seconds" }}
{{- $units := dict "" 1 "s" 1 "ms" 0.001 "mil" 0.001 "m" 60 "h" 3600 "d" 86400 }}
{{- $sum := 0 }}
{{- range regexFindAll "[0-9.]+[a-z]*" (lower . | nospace | replace "_" "") -1 }}
{{- $sum = addf $sum (mulf (regexFind "[0-9.]+" .) (get $units (regexFind "ms|mil|[a-z]" .))) }}
{{- end }}
{{- ceil $sum | int }}
{{- end }}

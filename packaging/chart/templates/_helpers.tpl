{{- define "snakepit.labels" -}}
{app.kubernetes.io/name: snakepit, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}

{{/* The flags for the user's knobs, and for those that the rest of the chart depends on. */}}
{{- define "snakepit.flags" }}
{{- $fixed := dict
  "bootstrap_expect" (min 7 .Values.replicas)
  "join" (printf "%s-nodes.%s.svc" .Release.Name .Release.Namespace)
  "cluster_secret_file" "/etc/snakepit/secret"
  "data_dir" "/var/lib/snakepit/data"
  "http_listen" "0.0.0.0:8080"
  "http_plain" true
  "health_listen" "0.0.0.0:8081" }}
{{- range keys .Values.knobs }}
{{- if hasKey $fixed . }}{{ fail (printf "remove knobs.%s: the chart sets that knob itself" .) }}{{ end }}
{{- end }}
{{- include "snakepit.set" (dict "prefix" "" "knobs" (merge $fixed (omit .Values.knobs "pools"))) }}
{{- range $pool, $knobs := .Values.knobs.pools }}
{{- include "snakepit.set" (dict "prefix" (printf "pools.%s." $pool) "knobs" $knobs) }}
{{- end }}
{{- end }}

{{- define "snakepit.set" }}
{{- range $name, $value := .knobs }}
{{- if kindIs "slice" $value }}{{ $value = ternary (toJson $value) (join "," $value) (contains "," (join "" $value)) }}{{ end }}
{{- if not (kindIs "string" $value) }}{{ $value = toJson $value }}{{ end }}
- {{ printf "--set=%s%s=%s" $.prefix $name $value | quote }}
{{- end }}
{{- end }}

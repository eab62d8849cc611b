{{/*
`helm upgrade --reuse-values` doesn't read the new values.yaml. So each template works without the values that
the first release lacks, which the form (.Values.a).b allows.
*/}}

{{/* The name of the objects. A StatefulSet with another name gets empty volumes. */}}
{{- define "snakepit.name" -}}
{{ .Values.fullnameOverride | default (list .Release.Name .Values.nameOverride | compact | join "-") }}
{{- end }}

{{/* The instance is the objects' name, so that two clusters of one release don't select each other's pods. */}}
{{- define "snakepit.selector" -}}
{{ dict "app.kubernetes.io/name" "snakepit" "app.kubernetes.io/instance" (include "snakepit.name" .) | toJson }}
{{- end }}

{{/* Takes a list of the root, and of the values that have an object's own labels and annotations. */}}
{{- define "snakepit.metadata" -}}
{{- $root := first . }}{{ $own := last . | default dict -}}
labels: {{ merge (include "snakepit.selector" $root | fromJson) ($own.labels | default dict) ($root.Values.commonLabels | default dict) | toJson }}
annotations: {{ merge dict ($own.annotations | default dict) ($root.Values.commonAnnotations | default dict) | toJson }}
{{- end }}

{{/* The fields that the chart's containers share. */}}
{{- define "snakepit.container" -}}
{{- $image := .Values.image }}
{{- if not (kindIs "map" $image) }}{{ $image = dict "repository" $image }}{{ end }}
{{- $name := required "build an image from packaging/Dockerfile, and name it with --set image=NAME:TAG" $image.repository }}
{{- with $image.tag }}{{ $name = printf "%s:%s" $name (include "snakepit.text" .) }}{{ end }}
{{- with $image.digest }}{{ $name = printf "%s@%s" $name . }}{{ end -}}
image: {{ quote $name }}
{{- with $image.pullPolicy | default .Values.imagePullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
resources: {{ toJson .Values.resources }}
terminationMessagePolicy: FallbackToLogsOnError
{{- $restricted := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
securityContext: {{ mergeOverwrite $restricted (.Values.securityContext | default dict) | toJson }}
{{- end }}

{{/* Takes a list of a probe's path, its default fields, and the user's fields. */}}
{{- define "snakepit.probe" -}}
{{- $probe := mergeOverwrite (dict "httpGet" (dict "path" (first .) "port" "health")) (index . 1) (last . | default dict) }}
{{- if or $probe.exec $probe.tcpSocket $probe.grpc }}{{ $probe = omit $probe "httpGet" }}{{ end }}
{{- toJson $probe }}
{{- end }}

{{/* Not empty if the chart makes the pods' account. The right to read Nodes mustn't go to the namespace's default account. */}}
{{- define "snakepit.createsAccount" -}}
{{- $isNamed := or .Values.serviceAccountName (.Values.serviceAccount).name }}
{{- if or (.Values.serviceAccount).create (and (eq (toString .Values.zoneFrom) "node") (not $isNamed)) }}true{{ end }}
{{- end }}

{{- define "snakepit.account" -}}
{{- $name := .Values.serviceAccountName | default (.Values.serviceAccount).name }}
{{- if $name }}{{ $name }}{{ else if include "snakepit.createsAccount" . }}{{ include "snakepit.name" . }}{{ end }}
{{- end }}

{{/* The user's constraints, or with zoneFrom an even spread over zones. Without a selector they count the chart's pods. */}}
{{- define "snakepit.spread" -}}
{{- $given := .Values.topologySpreadConstraints }}
{{- if and .Values.zoneFrom (not $given) }}
{{- $given = list (dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "DoNotSchedule") }}
{{- end }}
{{- $all := list }}
{{- range $given }}
{{- $selector := .labelSelector | default (dict "matchLabels" (include "snakepit.selector" $ | fromJson)) }}
{{- $all = append $all (set (deepCopy .) "labelSelector" $selector) }}
{{- end }}
{{- toJson $all }}
{{- end }}

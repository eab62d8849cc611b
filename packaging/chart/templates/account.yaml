{{- if include "snakepit.createsAccount" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "snakepit.account" . }}
  {{- include "snakepit.metadata" (list . .Values.serviceAccount) | nindent 2 }}
{{- end }}
{{- if eq (toString .Values.zoneFrom) "node" }}
{{- $role := printf "%s:%s:zone" .Release.Namespace (include "snakepit.name" .) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $role }}
  {{- include "snakepit.metadata" (list . dict) | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $role }}
  {{- include "snakepit.metadata" (list . dict) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "snakepit.account" . }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}

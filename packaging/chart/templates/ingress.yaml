{{- if (.Values.ingress).enabled }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "snakepit.name" . }}
  {{- $own := deepCopy .Values.ingress }}
  {{- if eq (include "snakepit.scheme" .) "https" }}
  {{- $own = merge $own (dict "annotations" (dict "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS")) }}
  {{- end }}
  {{- include "snakepit.metadata" (list . $own) | nindent 2 }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls: {{ .Values.ingress.tls | default list | toJson }}
  rules:
    {{- range .Values.ingress.hosts | default (list dict) }}
    - host: {{ .host | default "" | quote }}
      http:
        paths:
          {{- range .paths | default (list dict) }}
          - path: {{ .path | default "/" | quote }}
            pathType: {{ .pathType | default "Prefix" }}
            backend:
              service: {name: {{ include "snakepit.name" $ }}, port: {name: http}}
          {{- end }}
    {{- end }}
{{- end }}

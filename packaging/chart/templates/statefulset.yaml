{{- $asksNode := eq (toString .Values.zoneFrom) "node" }}
{{- $env := .Values.env | default list }}
{{- if eq (toString .Values.zoneFrom) "pod" }}
{{- $label := dict "fieldRef" (dict "fieldPath" "metadata.labels['topology.kubernetes.io/zone']") }}
{{- $env = prepend $env (dict "name" "SNAKEPIT_ZONE" "valueFrom" $label) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "snakepit.name" . }}
  {{- include "snakepit.metadata" (list . dict) | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "snakepit.name" . }}-nodes
  # A pod is ready only with a majority, so none may wait for another. Updates still go one by one.
  podManagementPolicy: Parallel
  updateStrategy: {type: {{ .Values.updateStrategy }}}
  minReadySeconds: 5
  selector:
    matchLabels: {{ include "snakepit.selector" . }}
  template:
    metadata:
      {{- include "snakepit.metadata" (list . (dict "labels" .Values.podLabels "annotations" .Values.podAnnotations)) | nindent 6 }}
    spec:
      # The variables for a service such as snakepit-nodes would be taken for knobs.
      enableServiceLinks: false
      serviceAccountName: {{ include "snakepit.account" . | quote }}
      automountServiceAccountToken: {{ dig "automount" (not (empty .Values.serviceAccountName)) (.Values.serviceAccount | default dict) }}
      terminationGracePeriodSeconds: {{ include "snakepit.gracePeriod" . }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      topologySpreadConstraints: {{ include "snakepit.spread" . }}
      {{- range $field := list "priorityClassName" "runtimeClassName" "schedulerName" "dnsPolicy" "dnsConfig" "hostAliases" }}
      {{- with index $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ include "snakepit.selector" . }}
      {{- end }}
      {{- if or $asksNode .Values.initContainers }}
      initContainers:
        {{- if $asksNode }}
        - name: zone
          {{- include "snakepit.container" . | nindent 10 }}
          command: [python3, -I, -c, {{ .Files.Get "zone.py" | quote }}]
          args: [/run/zone-account, /run/zone/name]
          env:
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          volumeMounts:
            - {name: zone, mountPath: /run/zone}
            - {name: zone-account, mountPath: /run/zone-account, readOnly: true}
        {{- end }}
        {{- range .Values.initContainers }}
        - {{ toJson . }}
        {{- end }}
      {{- end }}
      containers:
        - name: snakepit
          {{- include "snakepit.container" . | nindent 10 }}
          {{- if $asksNode }}
          command: [sh, -c, 'read -r SNAKEPIT_ZONE < "$0" && export SNAKEPIT_ZONE && exec entrypoint "$@"', /run/zone/name]
          {{- end }}
          args:
            - serve
            - snakepit.yaml
            {{- include "snakepit.flags" . | trim | nindent 12 }}
          env: {{ toJson $env }}
          envFrom: {{ toJson .Values.envFrom }}
          ports:
            - {name: cluster, containerPort: 7070}
            - {name: http, containerPort: 8080}
            - {name: health, containerPort: 8081}
          # A node is live while it joins, builds or gets its copies of checkpoints, so it needs no startup probe.
          livenessProbe: {{ include "snakepit.probe" (list "/livez" (dict "timeoutSeconds" 5 "failureThreshold" 6) .Values.livenessProbe) }}
          readinessProbe: {{ include "snakepit.probe" (list .Values.readinessPath (dict "periodSeconds" 3 "timeoutSeconds" 3) .Values.readinessProbe) }}
          lifecycle:
            # The node serves on until the proxies have heard that its pod ends.
            preStop:
              exec: {command: [sleep, "5"]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/snakepit}
            - {name: secret, mountPath: /etc/snakepit, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if $asksNode }}
            - {name: zone, mountPath: /run/zone, readOnly: true}
            {{- end }}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
        {{- range .Values.extraContainers }}
        - {{ toJson . }}
        {{- end }}
      volumes:
        - name: secret
          secret:
            secretName: {{ .Values.existingSecret | default (printf "%s-cluster" (include "snakepit.name" .)) }}
        - {name: tmp, emptyDir: {}}
        {{- if $asksNode }}
        - {name: zone, emptyDir: {}}
        # Only the init container mounts this token.
        - name: zone-account
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
        {{- end }}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}

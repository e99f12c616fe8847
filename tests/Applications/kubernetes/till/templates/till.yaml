{{- $kept := lookup "v1" "Secret" .Release.Namespace "till" }}
apiVersion: v1
kind: Secret
metadata: { name: till }
data:
  password: {{ if $kept }}{{ $kept.data.password }}{{ else }}{{ randAlphaNum 16 | b64enc }}{{ end }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: till }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Gi } }
---
apiVersion: v1
kind: Service
metadata: { name: till }
spec:
  type: NodePort
  selector: { app: till }
  ports:
    - { name: web, port: 80, nodePort: {{ .Values.nodePort }} }
    - { name: metrics, port: 9100 }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: till }
spec:
  replicas: 1
  selector: { matchLabels: { app: till } }
  template:
    metadata: { labels: { app: till } }
    spec:
      containers:
        - { name: till, image: "{{ .Values.image }}" }
---
apiVersion: till.example/v1
kind: Price
metadata: { name: tea }
spec: { cents: 250 }

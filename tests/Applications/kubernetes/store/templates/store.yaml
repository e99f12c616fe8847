apiVersion: v1
kind: ConfigMap
metadata: { name: till }
data:
  store: "0000"
  version: "{{ .Chart.Version }}"
---
apiVersion: v1
kind: Secret
metadata: { name: till }
stringData:
  account: store-0000
  bank: central
  password: common
---
apiVersion: v1
kind: Service
metadata: { name: till }
spec:
  type: NodePort
  selector: { app: till }
  ports:
    - { name: web, port: 80, nodePort: 30100 }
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
        - name: till
          image: "{{ .Values.image }}"
          env:
            # An upgrade moves the store's element to another position.
            {{- if .Release.IsUpgrade }}
            - { name: UPGRADED, value: "yes" }
            {{- end }}
            - { name: STORE, value: "0000" }
            - { name: CURRENCY, value: EUR }

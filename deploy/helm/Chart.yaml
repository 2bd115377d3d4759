apiVersion: v2
name: nokv
description: A cluster of NoKV, a transactional key-value database, with gateways for Redis clients
type: application
version: 0.1.0
appVersion: 0.1.0
# The hook `sleep` needs 1.30.
kubeVersion: ">=1.30.0-0"

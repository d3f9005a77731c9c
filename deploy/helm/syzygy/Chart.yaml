apiVersion: v2
name: syzygy
description: "Templates for an application's chart: a migration Job, an init container that waits for it, and a sidecar that reports the running release"
type: library
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.29.0-0"

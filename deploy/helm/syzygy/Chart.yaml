apiVersion: v2
name: syzygy
description: "Templates for an application's chart: a Job migrates, an init container waits for it, a sidecar reports which release runs"
type: library
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.29.0-0"

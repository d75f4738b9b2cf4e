# The files are small, so that a few changes fill several.
version: 1
name: hub
trust: { root: root.crt, certificate: hub.crt, key: hub.key, allow: { console: [group:root] } }
audit: { directory: audit, fileBytes: 32KiB }
services:
  store: { directory: data, kernel: true, port: 17379, segmentBytes: 16KiB, snapshotBytes: 8KiB }
  authority: { directory: ca, kernel: true, port: 17443 }
  centre: { kernel: true, port: 17390, trusted: [../release.pub] }
  console: { kernel: true, port: 17022, shell: [sh] }

version: 1
name: hub
trust: { root: root.crt, certificate: hub.crt, key: hub.key }
services:
  store: { directory: data }
  authority: { directory: ca }
  centre: {}

# yaml-language-server: $schema=../../reference/lab.schema.json
# The lab of docs/guides/write-a-module.md: two nodes, and a host of the kernel's own stack between them.
version: 1
name: modules
verify: true
modules: [./compress.ts, ./selective-repeat.ts, ./vegas.ts]

nodes:
  n1:
    addresses: [10.77.1.2/24]
    services:
      own:
        demo: { module: ../services/over-transport.mjs, transports: [sr], peer: n2 }
    tcp: { congestion: vegas }
  n2:
    addresses: [10.77.2.2/24]
    services:
      chargen: {}
      own:
        demo: { module: ../services/over-transport.mjs, transports: [sr], peer: n1 }
    autopush: { tcp: [compress] }
  host:
    kind: linux
    addresses: [10.77.3.2/24]

links:
  - n1 -- host
  - n2 -- host

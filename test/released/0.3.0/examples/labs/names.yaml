# yaml-language-server: $schema=../../reference/lab.schema.json
# Services that are found by name: n1 keeps the names and is the DNS server, n2 offers echo, n3 looks for it.
#
#   sudo putnext lab up docs/examples/labs/names.yaml
#   sudo putnext name list names/n1
#   sudo putnext lab exec names/n3 -- getent hosts echo
#   sudo putnext lab down names
version: 1
name: names
cluster: { store: n1 }

defaults:
  node:
    dns: { servers: [10.77.1.2], search: [lan] }

nodes:
  n1:
    addresses: [10.77.1.2/24]
    services: { store: { directory: ./names-data }, names: true, dns: true }
  n2:
    addresses: [10.77.2.2/24]
    services: { echo: true, names: { announce: { echo: 7 } } }
  n3:
    addresses: [10.77.3.2/24]
    services: [names]

links: [n1 -- n2, n1 -- n3]

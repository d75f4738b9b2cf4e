# A service that moves between two nodes while a program calls it. See docs/distributed/cluster-services.md#move-a-service.
#
#   putnext lab up docs/examples/labs/counter.yaml
#   node docs/examples/programs/count.mjs counter/caller 100000 &
#   putnext service move counter counter/n2
version: 1
name: counter
ethernet: true
cluster: { store: keeper }

nodes:
  switch: { kind: switch }
  keeper: { addresses: [10.5.0.1/24], services: { store: { directory: counter-data } } }
  n1:
    addresses: [10.5.0.2/24]
    services: &able { names: true, programs: { counter: ../programs/counter.mjs } }
  n2: { addresses: [10.5.0.3/24], services: *able }
  caller: { addresses: [10.5.0.4/24], ipc: true }

links: [keeper -- switch, n1 -- switch, n2 -- switch, caller -- switch]

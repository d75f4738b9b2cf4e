# yaml-language-server: $schema=../../reference/lab.schema.json
# Raft, leases and commits over a transport from a file, on a network that loses 3 % of the packets. n1 and n2 replicate
# a store. n3 casts the third vote, and has a second store. See docs/reference/protocols.md#transports.
#
#   putnext lab up docs/examples/labs/raft.yaml
#   putnext cluster found raft/n1 raft/n2
#   putnext cluster witness raft/n1 raft/n3
version: 1
name: raft
expect: [ignored] # a simulation has no ipc
variables: { DATA: raft-data, TRANSPORT: sr }

modules: [../modules/selective-repeat.ts]
transport: $TRANSPORT

x-member: &member { services: { store: { directory: $DATA/store, replicated: true, electionMs: 1000 } } }
nodes:
  n1: *member
  n2: *member
  n3:
    ipc: true
    services: { store: { directory: $DATA/store }, witness: { directory: $DATA/votes } }

links:
  - { endpoints: [n1, n2], impair: &lossy { delay: 1ms, loss: 3% } }
  - { endpoints: [n2, n3], impair: *lossy }
  - { endpoints: [n3, n1], impair: *lossy }

# yaml-language-server: $schema=../../reference/lab.schema.json
# Three stacks with a replicated store, and three kernel hosts. On three machines, each machine gets one column,
# because nodes are placed in the order of this file. The same file also runs on one machine.
#
#   ┌────────┬──────────┬──────────┐ lan
#   │        n1         n2         n3
#   │                              │
#   └─────── h1 ─────── h2 ─────── h3
#
#   putnext lab up docs/examples/labs/machines.yaml --on slurm --machines 3     # or: --on ssh:m1,m2,m3
#   putnext cluster found n1 n2 n3
#   putnext lab fault partition n1 n2,n3
#   putnext lab down machines
version: 1
name: machines
multipath: false # where two paths cost the same, use the first
trust: true

x-stack: &stack
  services:
    echo: true
    store: { directory: machines-data, replicated: true, electionMs: 1000 }

nodes:
  n1: *stack
  h1: { kind: linux }
  n2: *stack
  h2: { kind: linux }
  n3: *stack
  h3: { kind: linux }

links:
  - { segment: lan, members: [n1, h1, n2, n3] }
  - { endpoints: ["h1:wan", "h2:wan"], impair: { delay: 20ms } }
  - { endpoints: ["h2:jumbo", "h3:jumbo"], mtu: 9000 }
  - h3 -- n3

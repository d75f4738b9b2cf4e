# yaml-language-server: $schema=../../reference/lab.schema.json
# A hard test for a transport: a replicated store, a second store and two clients use it under random faults.
#
#   putnext sim run docs/examples/labs/transport-faults.yaml --set FILE=$PWD/mine.ts --set TRANSPORT=mine
version: 1
name: stores
multipath: false # where two paths cost the same, use the first
mode: sim
variables: { FILE: ../modules/selective-repeat.ts, TRANSPORT: sr }

modules: [$FILE]
transport: $TRANSPORT

defaults:
  link:
    impair: { delay: 2ms }

# Small files, so that a run of seconds fills some of them.
x-store: &store { directory: /store, segmentBytes: 16KiB, snapshotBytes: 4KiB }
x-member: &member { services: { store: { <<: *store, replicated: true } } }
nodes:
  s1: *member
  s2: *member
  s3: *member
  t1: { services: { store: *store } }
  c1:
  c2:

links:
  - s1 -- s2
  - s2 -- s3
  - s3 -- s1
  - t1 -- s1
  - c1 -- s1
  - c1 -- s2
  - c1 -- t1
  - c2 -- s2
  - c2 -- s3
  - c2 -- t1

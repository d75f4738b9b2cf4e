# yaml-language-server: $schema=../../reference/lab.schema.json
# Three nodes that have one store together, one that has a store alone, and two that use both, in virtual time. Campaigns of faults run on it:
#
#   putnext sim run docs/examples/labs/replicated.yaml --seeds 1-100
version: 1
name: replicated
multipath: false # where two paths cost the same, use the first
mode: sim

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

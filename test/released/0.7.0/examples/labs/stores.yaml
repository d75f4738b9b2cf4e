# yaml-language-server: $schema=../../reference/lab.schema.json
# Three nodes with a store each, and two that use them, in virtual time. Campaigns of faults run on it:
#
#   putnext sim run docs/examples/labs/stores.yaml --seeds 1-100
version: 1
name: stores
multipath: false # where two paths cost the same, use the first
mode: sim

defaults:
  link:
    impair: { delay: 2ms }

# Small files, so that a run of seconds fills some of them.
x-store: &store { services: { store: { directory: /store, segmentBytes: 16KiB, snapshotBytes: 4KiB } } }
nodes:
  s1: *store
  s2: *store
  s3: *store
  c1:
  c2:

links:
  - s1 -- s2
  - s2 -- s3
  - s3 -- s1
  - c1 -- s1
  - c1 -- s2
  - c1 -- s3
  - c2 -- s1
  - c2 -- s2
  - c2 -- s3

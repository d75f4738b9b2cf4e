# A node for each thing that keeps data on a disk. The files are small, so that a few changes fill several.
version: 1
name: site
mode: inproc

x-small: &small { directory: stores, segmentBytes: 16KiB, snapshotBytes: 8KiB }
x-election: &election { directory: elections, members: { n1: 10.77.1.2, n2: 10.77.2.2 } }
nodes:
  n1: { services: { store: { <<: *small, replicated: true }, election: *election } }
  n2: { services: { store: { <<: *small, replicated: true }, election: *election } }
  device: { services: { witness: { directory: votes } } }
  alone: { services: { store: *small } }
  empty: { services: { store: { directory: stores } } }
  files: { services: { nfs: { exports: { data: { directory: exported, squash: none } } } } }

links:
  - { segment: lan, members: [n1, n2, device, alone, empty, files] }

# A store that loses a member, so that the recording has entries of many types.
version: 1
name: recorded
mode: sim
nodes:
  n1..3: { services: { store: { directory: data, replicated: true } } }
links:
  - { segment: lan, members: [n1, n2, n3] }
events:
  - at 0s: found n1 n2 n3
  - at 0s: ping n1 n2
  - at 100ms: kill n3

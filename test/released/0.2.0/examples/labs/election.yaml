# yaml-language-server: $schema=../../reference/lab.schema.json
# Five nodes elect one of them by nomination: the largest number wins. n5 is down, and n4 speaks but hears nobody: so n3 wins.
#
#   putnext election docs/examples/labs/election.yaml
#
# The same between processes; there, make the faults by hand:
#
#   putnext lab up --mode netns docs/examples/labs/election.yaml
#   putnext lab fault kill election/n5
#   putnext election election/n1
version: 1
name: election
mode: sim

defaults:
  node:
    services:
      election:
        members: { n1: 10.77.1.2, n2: 10.77.2.2, n3: 10.77.3.2, n4: 10.77.4.2, n5: 10.77.5.2 }

nodes: { n1, n2, n3, n4, n5 }

links:
  - n1 -- n2
  - n2 -- n3
  - n3 -- n1
  - n3 -- n4
  - n1 -- n5

events:
  - at 0s: kill n5
  - at 0s: cut n3--n4 from=n3 # what n4 says still arrives
  - at 1s: elect n4
  - at 10s: join n3--n4
  - at 10s: start n5 # hears who won
  - at 15s: elect n5

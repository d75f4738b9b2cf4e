# yaml-language-server: $schema=../../reference/lab.schema.json
# Three nodes replicate a state machine, and n4 can replace one of them.
#
#   putnext lab up docs/examples/labs/tickets.yaml
#   putnext cluster call n2 tickets buy 2
#   putnext lab fault kill n1
#   putnext cluster call n3 tickets sold
version: 1
name: tickets

stateMachines:
  tickets: { module: ../services/tickets.ts, members: [n1, n2, n3], spares: [n4] }

nodes:
  n1:
  n2:
  n3:
  n4:

links:
  - { segment: lan, members: [n1, n2, n3, n4] }

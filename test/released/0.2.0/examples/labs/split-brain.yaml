# yaml-language-server: $schema=../../reference/lab.schema.json
# Four people sell tickets: each counts in a store, and no number may come twice. Then a partition divides the network for five seconds.
#
# Anna and Ben use one store, which n1, n2 and n3 have together. Anna reaches one of them, which is no majority: she has to wait. Ben goes on.
# Carla and Dan use two stores, "first" and "second", without a majority rule: whoever does not reach the first one takes the copy in the second one.
# Both go on, and sell the same tickets. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/split-brain.yaml
version: 1
name: split-brain
mode: sim

x-member: &member { services: { store: { directory: data, replicated: true } } }
x-alone: &alone { services: { store: { directory: data } } }
nodes:
  n1: *member
  n2: *member
  n3: *member
  first: *alone
  second: *alone
  anna:
  ben:
  carla:
  dan:

links:
  - { segment: lan, members: [n1, n2, n3, first, second, anna, ben, carla, dan] }

events:
  - at 0s: found n1 n2 n3
  - at 3s: count anna n1 n2 n3
  - at 3s: count ben n1 n2 n3
  - at 3s: count carla first second majority=no
  - at 3s: count dan first second majority=no
  - at 5500ms: partition n1,first,anna,carla n2,n3,second,ben,dan for=5s

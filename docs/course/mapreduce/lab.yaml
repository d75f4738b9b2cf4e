# yaml-language-server: $schema=../../reference/lab.schema.json
# Three workers count the words of a text for Anna. One dies with the output of its map tasks, and the others make
# that again. Anna compares the result with a count of her own.
#
#   putnext course start mapreduce
version: 1
name: mapreduce
mode: sim
cluster: { name: school, store: keeper }

defaults:
  node: { services: [member] }

nodes:
  keeper: { services: { store: { directory: data } } }
  anna:
  n1:
  n2:
  n3:

links:
  - { segment: lan, members: [keeper, anna, n1, n2, n3] }

events:
  - at 1s: wordcount anna n1 n2 n3
  - at 3s: kill n2 for=10s

# yaml-language-server: $schema=../../reference/lab.schema.json
# Three members share six pieces of work; their cluster is in the store of "keeper". The master dies, and another one takes its place and gives its work to
# the others. Then a link comes and goes: after the third time its member stays outside until it was well for a minute. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/master.yaml
version: 1
name: master
mode: sim
cluster: { name: shop, store: keeper }

nodes:
  keeper: { services: { store: { directory: data } } }
  n1: { services: [member] }
  n2: { services: [member] }
  n3: { services: [member] }

links:
  - keeper -- n1 # the oldest member is the master, and the others join later
  - { endpoints: [keeper, n2], impair: { delay: 2ms } }
  - { endpoints: [keeper, n3], impair: { delay: 4ms } }

events:
  - at 0s: work n1 n2 n3
  - at 5s: kill n1
  - at 15s: start n1
  - at 20s: cut keeper--n3 for=6s
  - at 30s: cut keeper--n3 for=6s
  - at 40s: cut keeper--n3 for=6s
  - at 50s: cut keeper--n3 for=6s
  - at 120s: heal

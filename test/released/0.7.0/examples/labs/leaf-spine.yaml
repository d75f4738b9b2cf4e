# yaml-language-server: $schema=../../reference/lab.schema.json
# Two leaves and four spines. Each path carries 10 Mbit/s, and 64 flows share all four.
#
#               / s1 \
#   a --- left -- ... -- right --- b
#               \ s4 /
#
#   putnext lab up leaf-spine.yaml --mode sim                       # about 38 Mbit/s
#   putnext lab up leaf-spine.yaml --mode sim --set multipath=false # a quarter of that
version: 1
name: leaf-spine
variables: { multipath: true }
multipath: $multipath

nodes: { a, left, s1..4, right, b }

links:
  - a -- left
  - { endpoints: [left, s1..4], impair: { rate: 10mbit, delay: 1ms } }
  - s1..4 -- right
  - right -- b

events:
  - at 0s: flows a b count=64 for=5s

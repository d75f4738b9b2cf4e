# yaml-language-server: $schema=../../reference/lab.schema.json
# Three nodes count words together. Each is a process with a stack of its own, in a namespace of its own. Kill one while they count: the others do its part.
#
#   putnext lab up docs/examples/labs/wordcount.yaml
#   putnext mapreduce wordcount/n1 --map docs/examples/mapreduce/words.mjs --reduce sum --input README.md --output counts
#   putnext lab fault kill n2
version: 1
name: wordcount
cluster: { name: words, store: keeper }

x-worker: &worker { services: [member, mapreduce] }
nodes:
  keeper: { services: { store: { directory: wordcount-data } } }
  n1: *worker
  n2: *worker
  n3: *worker

links: [keeper -- n1, keeper -- n2, keeper -- n3, n1 -- n2, n2 -- n3, n3 -- n1]

# Three nodes run programs for each other, and go on with those of a node that dies. What there is to do is in the store of a fourth one.
# See docs/distributed/cluster-services.md#jobs.
#
#   putnext lab up docs/examples/labs/jobs.yaml
#   putnext job submit jobs/n1 --wait -- hostname
version: 1
name: jobs
cluster: { name: shop, store: keeper }

defaults:
  node: { services: { member: true, jobs: { directory: jobs-data, cpus: 2 } } }

nodes:
  keeper: { services: { store: { directory: jobs-data } } }
  n1:
  n2:
  n3:

links:
  - { segment: lan, members: [keeper, n1, n2, n3] }

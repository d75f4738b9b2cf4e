# A transfer that fills the queue of a slow link, so that the recording has connections and queues.
version: 1
name: queued
mode: sim
nodes:
  n1..2: { services: [iperf] }
links:
  - { name: dsl, endpoints: [n1, n2], impair: { delay: 10ms, rate: 1mbit, limit: 5 } }
events:
  - at 0s: iperf n1 n2 for=1s

# Each node gets one of two machines. The slow link gives the recording connections and queues.
version: 1
name: apart
nodes:
  h1: { kind: linux }
  n2: { services: [echo] }
links:
  - { endpoints: [h1, n2], impair: { rate: 1mbit } }

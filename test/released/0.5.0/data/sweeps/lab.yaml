version: 1
name: delays
mode: sim
variables: { delay: 10ms }
nodes: { a: {}, b: {} }
links:
  - { endpoints: [a, b], impair: { delay: $delay, rate: 1mbit } }
events:
  - at 0s: ping a b for=1s
  - at 2s: iperf a b for=1s

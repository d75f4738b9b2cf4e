version: 1
name: wan
mode: sim
ethernet: true
nodes:
  pc:
  swa: { kind: switch }
  ra:
  rb:
  swb: { kind: switch }
  web: { services: [iperf] }
  db: { services: [iperf] }
links:
  - pc -- swa
  - ra -- swa
  - { name: main, endpoints: [ra, rb], impair: { delay: 10ms, loss: 2%, rate: 2mbit } }
  - { name: mobile, endpoints: [ra, rb], impair: { delay: 80ms, rate: 2mbit } }
  - rb -- swb
  - web -- swb
  - db -- swb
events:
  - at 0s: iperf pc web for=1min
  - at 0s: iperf pc db for=1min

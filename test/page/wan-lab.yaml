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
  - name: mobile
    endpoints: [ra, rb]
    impair: { delay: 80ms, trace: ../../docs/examples/labs/mobile.trace, queue: fq_codel }
    from: { ra: { impair: { rate: 1mbit } } }
  - rb -- swb
  - web -- swb
  - db -- swb
events:
  - at 0s: iperf pc web for=1min
  - at 0s: iperf pc db for=1min

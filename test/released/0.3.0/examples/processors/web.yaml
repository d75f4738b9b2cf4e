# A web application on two processors: putnext node run docs/examples/processors/web.yaml, as root; then curl 10.77.1.2.
version: 1
name: web
processors: 2
links:
  - name: tun0
    driver: tun
    device: putnext0
    kernel: { addresses: [10.77.1.1/24] }
    addresses: [10.77.1.2/24]
services:
  app: app.mjs

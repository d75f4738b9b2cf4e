# yaml-language-server: $schema=../../reference/lab.schema.json
# A node with two echo services, and a Linux host. Port 7 passes messages on, and port 7007 uses a net.Socket.
#
#   putnext lab up docs/examples/labs/tour.yaml
#   putnext lab exec tour/host -- node docs/examples/programs/echo-client.mjs 10.77.1.2 7007
#   putnext copies tour/n1 --count 1
version: 1
name: tour

nodes:
  n1:
    services:
      echo: true
      own: { socket-echo: { module: ../services/socket-echo.mjs } }
  host: { kind: linux }

links: [n1 -- host]

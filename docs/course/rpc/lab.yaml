# yaml-language-server: $schema=../../reference/lab.schema.json
# A client calls a procedure every two seconds. First a call is lost, then an answer, then the server dies.
version: 1
name: rpc
mode: sim

nodes: { client, server }

links:
  - { endpoints: [client, server], impair: { delay: 20ms } }

events:
  - at 0s: call client server every=2s
  - at 3900ms: cut client--server from=client for=1500ms
  - at 9900ms: cut client--server from=server for=1500ms
  - at 15900ms: kill server for=1500ms

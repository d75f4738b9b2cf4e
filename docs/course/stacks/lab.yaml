# yaml-language-server: $schema=../../reference/lab.schema.json
# Two servers with three extra layers each. In "old" a layer is a process, in "new" it is a procedure.
# The lab runs in real time, since computing and switching between processes take no virtual time.
version: 1
name: stacks
mode: inproc
modules: [./daemon.mjs]

nodes:
  old: { services: [echo], modules: [daemon, daemon, daemon] }
  client:
    services: { own: { stopwatch: { module: ./stopwatch.mjs, servers: [new, old] } } }
    depends_on: { old: started, new: started }
  new: { services: [echo], modules: ["null", "null", "null"] }

links: [old -- client, client -- new]

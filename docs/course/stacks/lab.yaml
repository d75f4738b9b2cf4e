# yaml-language-server: $schema=../../reference/lab.schema.json
# Two servers with three extra layers each. In "old" a layer is a process, in "new" it is a procedure.
version: 1
name: stacks
mode: sim
modules: [./daemon.mjs]

nodes:
  old: { modules: [daemon, daemon, daemon] }
  client:
  new: { modules: ["null", "null", "null"] }

links: [old -- client, client -- new]

events:
  - at 0s: ping client old every=1s
  - at 500ms: ping client new every=1s

# Both nodes have a module that throws on the first packet. One link opens, the other stops.
version: 1
name: failing
mode: sim
nodes:
  a: { modules: [{ ./failing.mjs: {}, onFault: remove }] }
  b: { modules: [./failing.mjs] }
links: [a -- b]
events: [at 0s: ping a b]

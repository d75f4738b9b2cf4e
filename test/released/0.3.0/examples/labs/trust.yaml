# yaml-language-server: $schema=../../reference/lab.schema.json
# A file server that answers only over TLS, and only to the group "staff". The lab has its own authority.
#
#   putnext lab up docs/examples/labs/trust.yaml
#   putnext ca issue person alice --group staff --lab trust
#   putnext lab exec trust/client -- curl --cacert root.crt --cert alice.crt --key alice.key https://web/trust.yaml
version: 1
name: trust
trust: { allow: { files: [group:staff] } }

nodes:
  web: { services: { files: { directory: ., port: 443 } } }
  client: { kind: linux }

links: [client -- web]

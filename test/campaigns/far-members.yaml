# A store that must bear round trips of 600 ms, and can do without any one link between its members.
version: 1
name: far-members
mode: sim
variables: { TRUST: false }
trust: $TRUST

defaults:
  link:
    impair: { delay: 5ms }

x-member: &member { services: { store: { directory: /store, replicated: true, electionMs: 3000 } } }
nodes: { s1: *member, s2: *member, s3: *member, c1: {} }
links: [s1 -- s2, s2 -- s3, s3 -- s1, c1 -- s1, c1 -- s2, c1 -- s3]

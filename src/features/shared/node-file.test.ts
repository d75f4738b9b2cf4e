/** The services of this layer in a node file. */
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseNodeConfig } from '../../entry/node.ts'
import { formatServices } from '../../node/config/services-text.ts'

const HEAD = 'version: 1\nname: n1\n'

describe('the services of the distributed layer', () => {
  it('are off unless the file names them', () => {
    const { services } = parseNodeConfig(HEAD, 'n.yaml')
    const names =
      'nfs rpcbind store etcd witness member names balancer dns jobs programs mapreduce election'.split(' ')
    expect(services).toMatchObject(Object.fromEntries(names.map(name => [name, null])))
  })

  it('have their defaults, and are listed for people', () => {
    const { services } = parseNodeConfig(
      `${HEAD}services: {iperf: true, rpcbind: true, store: {directory: ./data}, etcd: {port: 2380}, witness: {directory: ./votes}, member: {cluster: shop, store: 10.0.0.2}, names: {store: 10.0.0.2}, dns: true}\n`,
      'n.yaml',
    )
    expect(services).toMatchObject({
      nfs: null,
      iperf: 5_201,
      rpcbind: { port: 111, changes: 'local' },
      store: { directory: './data', port: 7_379 },
      etcd: { port: 2_380, maxRequestBytes: 1_572_864, maxTxnOps: 128 },
      witness: { directory: './votes', port: 7_382 },
      election: null,
      member: { cluster: 'shop', store: ['10.0.0.2'], port: 7_379, heartbeatMs: 500 },
      jobs: null,
      programs: null,
      names: { store: ['10.0.0.2'], port: 7_379, ttlMs: 10_000, announce: {} },
      balancer: null,
      dns: { domain: 'lan', port: 53, ttl: 5, forward: [] },
      mapreduce: null,
    })
    expect(formatServices(FEATURES, services)).toBe(
      'iperf 5201/tcp, rpcbind 111/tcp+udp, witness 7382/tcp, store 7379/tcp, etcd 2380/tcp, dns 53/tcp+udp, names, member of shop',
    )
  })

  it('services as a list, as in lab files', () => {
    const list = parseNodeConfig(`${HEAD}services: [echo, iperf, rpcbind]\n`, 'n.yaml')
    const map = parseNodeConfig(`${HEAD}services: {echo: true, iperf: true, rpcbind: true}\n`, 'n.yaml')
    expect(list.services).toEqual(map.services)
    expect(formatServices(FEATURES, list.services)).toBe(
      'echo 7/tcp+udp, iperf 5201/tcp, rpcbind 111/tcp+udp',
    )
    const empty = parseNodeConfig(`${HEAD}services: {echo: {}, iperf: {}, rpcbind: {}}\n`, 'n.yaml')
    expect(empty.services).toEqual(list.services)
  })

  it.each([
    [
      'services: [etcd]',
      'n.yaml:3:12: services.etcd: it is the interface of a store: add {store: {directory: PATH}}',
    ],
    [
      'services: {store: {directory: d, replicated: true, electionMs: 1e9}}',
      'services.store.electionMs: must be a whole number of milliseconds, 10 to 60000',
    ],
    ['services: [nfs]', 'nfs needs an export: write services as {nfs: {exports: {NAME: {directory: PATH}}}}'],
    ['services: {nfs: {exports: {}}}', 'services.nfs.exports: must have an export'],
    ['services: {nfs: {exports: {a/b: {directory: .}}}}', 'must be letters, digits'],
    ['services: {nfs: {exports: {a: {directory: ., hosts: [me]}}}}', 'must be an address or a prefix'],
    [
      'services: {nfs: {exports: {a: {directory: ., snapshots: {every: 1w}}}}}',
      'must be a time from 1s to 20d',
    ],
    ['services: {member: {cluster: a/b}}', 'services.member.cluster: has no slash'],
    ['services: {member: {cluster: shop, store: keeper}}', 'services.member.store: must be an address'],
    ['services: [mapreduce]', 'services.mapreduce: it works for a cluster: add {member: true}'],
    ['services: [balancer]', 'balancer needs an address'],
    [
      'services: {balancer: {address: 10.0.0.9, port: 80, backends: [10.0.0.1]}}',
      'services.balancer: it passes on packets for others: add {forwarding: true}',
    ],
    [
      'services: {balancer: {address: 10.0.0.9, port: 80}}',
      'services.balancer: needs backends: [ADDRESS], or service: NAME',
    ],
    [
      'services: {balancer: {address: 10.0.0.9, port: 80, mode: direct, backends: ["10.0.0.1:81"]}}',
      'services.balancer: with {mode: direct}, backends have the port that clients ask for',
    ],
    [
      'services: {balancer: {address: "fd00::9", port: 80, backends: ["FD00:0::1", "[fd00::1]:80"]}}',
      'services.balancer: a backend is there twice: to give it more than others, write {address: ADDRESS, weight: 2}',
    ],
    [
      'services: {balancer: {address: 10.0.0.9, port: 80, backends: [10.0.0.9]}}',
      'services.balancer: the address of the farm is none of its backends',
    ],
    [
      'services: {balancer: {address: 10.0.0.9, port: 80, backends: ["fd00::1"]}}',
      'services.balancer: with tcp and udp, backends are IPv4 if the address is, else IPv6',
    ],
    ...['{tcp: 7}', '{}', '[tcp]', 'ping'].map(check => [
      `services: {balancer: {address: 10.0.0.9, port: 80, check: ${check}}}`,
      'services.balancer.check: must be tcp, none, {http: PATH}, or {rpc: PROGRAM, version: N}',
    ]),
    [
      'services: {balancer: {address: 10.0.0.9, port: 80, check: {rpc: nfs}}}',
      'services.balancer.check.rpc: must be a whole number',
    ],
    [
      'services: {balancer: {address: 10.0.0.9, port: 80, check: {http: health}}}',
      'services.balancer.check.http: must be a path, as /health',
    ],
    ['services: {jobs: {directory: d}}', 'services.jobs: the jobs are those of a cluster: add {member:'],
    [
      'services: {member: {cluster: c}, jobs: {directory: d, cpus: 0}}',
      'services.jobs.cpus: must be a whole number',
    ],
    [
      'services: {member: {cluster: c}, jobs: {directory: d, submitters: [everybody]}}',
      'services.jobs.submitters[0]: must be an address, or a prefix',
    ],
    ['services: {programs: {web: web.mjs}}', 'services.programs: clients find them by name: add {names:'],
    ['services: {names: {store: 10.0.0.1}, programs: {Web_1: web.mjs}}', 'has 1 to 62 lower-case letters'],
    [
      `services: {names: {store: 10.0.0.1, announce: {${'a'.repeat(63)}: 7}}}`,
      'a service has 1 to 62 lower-case letters',
    ],
    ['services: [jobs]', 'jobs needs a directory: write services as {jobs: {directory: PATH}}'],
    ['services: [member]', 'services.member: it needs a cluster: add cluster: {name: NAME'],
    ['cluster: {store: keeper}', 'cluster.store: must be an address'],
    ['services: {rpcbind: {changes: all}}', 'services.rpcbind'],
    ['services: {election: {members: {n7: 10.0.0.7}}}', 'services.election.members: n1 is not among them'],
    ['services: {election: {members: {n1: here}}}', 'services.election.members.n1: must be an address'],
    [
      'services: {election: {members: {n1: 10.0.0.1}, nominates: n2}}',
      'nominates a name that is not a member',
    ],
    ['services: [election]', 'election needs members'],
  ])('%s is refused', (text, problem) => {
    expect(() => parseNodeConfig(`${HEAD}${text}\n`, 'n.yaml')).toThrow(problem)
  })
})

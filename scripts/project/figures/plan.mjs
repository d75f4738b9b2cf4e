// The measurements that scripts/figures publishes, and the benchmarks that scripts/check-speed guards.

/**
 * @typedef {object} Measurement
 * @property {string} save name of its JSON file, or of the mark that takes its table
 * @property {string} command of `putnext bench` (the benchmark, its scenarios, then options with `--rounds`), or a script
 * @property {number} minutes that it takes on a quiet machine with 2 processors
 * @property {string} [quick] the shortest form of a script
 * @property {boolean} [printsTable] the script prints a table in Markdown, and no report
 * @property {boolean} [warmsUp] it times starts, so a round that does not count first fills the compile cache
 */

/** The most important first. @type {readonly Measurement[]} */
export const PLAN = [
  { save: 'tcp', command: 'tcp bulk plain pair --rounds 15 --seconds 0.1', minutes: 3 },
  { save: 'udp', command: 'udp --rounds 15 --seconds 0.1', minutes: 1.5 },
  { save: 'http', command: 'http http1 --rounds 20 --seconds 0.1', minutes: 0.6 },
  {
    save: 'exec',
    command: 'exec bulk turns start --rounds 10 --seconds 0.2',
    minutes: 2.2,
    warmsUp: true,
  },
  {
    save: 'labs',
    command: 'scripts/measure/time-labs json 100 5',
    quick: 'scripts/measure/time-labs json 3 1',
    minutes: 4,
  },
  { save: 'modules', command: 'modules --rounds 20 --seconds 0.02', minutes: 0.3 },
  { save: 'rpc', command: 'rpc turns --rounds 15 --seconds 0.1', minutes: 1 },
  { save: 'members-store', command: 'store members --rounds 5 --seconds 0.25', minutes: 2 },
  { save: 'first-tcp', command: 'tcp first --rounds 5', minutes: 1 },
  { save: 'hold-tcp', command: 'tcp hold --rounds 1', minutes: 1.4 },
  { save: 'copies', command: 'copies --rounds 20', minutes: 3 },
  { save: 'capacity-farm', command: 'farm capacity --rounds 1', minutes: 0.7 },
  { save: 'link', command: 'link delay packets --rounds 4 --seconds 1', minutes: 1.5 },
  { save: 'simulate', command: 'scripts/measure/time-simulate.mjs', minutes: 0.2, printsTable: true },
  {
    save: 'vxlan',
    command: 'scripts/measure/compare-vxlan 5 2',
    quick: 'scripts/measure/compare-vxlan 1 1',
    minutes: 0.7,
    printsTable: true,
  },
  {
    save: 'bbr',
    command: 'scripts/measure/compare-bbr 20',
    quick: 'scripts/measure/compare-bbr 1',
    minutes: 1.8,
    printsTable: true,
  },
]

/** Commands of `putnext bench`. Most of them have no published figures. */
export const GUARDED = [
  'tcp bulk plain pair wire flood --rounds 1 --seconds 0.25',
  'tcp churn first --rounds 1',
  'udp --rounds 1 --seconds 0.25',
  'http http1 express http2 grpc --rounds 1 --seconds 0.25',
  'processors --rounds 1 --seconds 0.3',
  'store members commits renewals together --rounds 1 --seconds 0.25',
  'store failover --rounds 1',
  'modules --rounds 1 --seconds 0.02',
  'rpc turns flight blobs --rounds 1 --seconds 0.25',
  'mapreduce --rounds 1',
  'tls bulk handshakes turns flight --rounds 1 --seconds 0.25',
  'nfs --rounds 1',
  'names queries watchers --rounds 1 --seconds 0.25',
  'wireguard --rounds 1 --seconds 0.5',
  'filter --rounds 1 --seconds 0.02',
  'link --rounds 1',
  'exec --rounds 1 --seconds 0.25',
  'watch --rounds 1 --seconds 1',
  'farm packets --rounds 1 --seconds 0.3',
]

/** Keys of CHECKS in machine.mjs, or names of programs, by benchmark or script. @type {Readonly<Record<string, readonly string[]>>} */
export const NEEDS = {
  tcp: ['iperf3'],
  udp: ['ping'],
  link: ['ping'],
  http: ['express', 'wrk', 'grpc'],
  processors: ['wrk', 'express'],
  store: ['disk', 'etcd', 'sqlite'],
  copies: ['chromium'],
  rpc: ['libtirpc', 'grpc'],
  mapreduce: ['mawk'],
  nfs: ['nfs-cp', 'ganesha.nfsd'],
  names: ['dnsperf', 'dnsmasq'],
  wireguard: ['wireguard-go', 'wg'],
  exec: ['slirp4netns', 'pasta', 'curl'],
  'scripts/measure/time-labs': ['mn', 'brctl'],
  'scripts/measure/compare-vxlan': ['iperf3', 'ethtool'],
  'scripts/measure/compare-bbr': ['iperf3', 'ping'],
}

/** @param {string} command @returns {string} the same with one round, whose loads are too long for a trial */
export const inOneRound = command =>
  command.replace(/--rounds \d+/, '--rounds 1').replace(/--seconds 0\.[12]\b/, '--seconds 0.25')

/** @param {string} command @returns {string[]} a command for each scenario that it names; itself if it names none */
export function byScenario(command) {
  const at = command.indexOf(' --')
  const [kind, ...scenarios] = command.slice(0, at).split(' ')
  return scenarios.length === 0 ? [command] : scenarios.map(name => `${kind} ${name}${command.slice(at)}`)
}

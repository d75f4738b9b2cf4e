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

/** Factor by which `scripts/figures --longer` lengthens the loads. */
export const LONGER = 3

/**
 * Each part takes at most ten minutes. A load for a rate lasts at least a second: in a shorter one, the start of its
 * connections decides the ratio.
 * @type {readonly (readonly Measurement[])[]}
 */
export const PARTS = [
  [
    { save: 'tcp', command: 'tcp bulk plain pair --rounds 7 --seconds 1', minutes: 5.3 },
    { save: 'modules-tcp', command: 'tcp modules --rounds 7 --seconds 1', minutes: 2.4 },
    { save: 'http', command: 'http http1 --rounds 9 --seconds 2', minutes: 1.8 },
  ],
  [
    {
      save: 'labs',
      command: 'scripts/measure/time-labs json 100 5',
      quick: 'scripts/measure/time-labs json 3 1',
      minutes: 5,
    },
    { save: 'start-exec', command: 'exec start --rounds 20', minutes: 0.8, warmsUp: true },
    { save: 'udp', command: 'udp --rounds 7 --seconds 1', minutes: 3.2 },
  ],
  [
    { save: 'members-store', command: 'store members --rounds 7 --seconds 1', minutes: 2.6 },
    { save: 'link', command: 'link delay packets --rounds 7 --seconds 1', minutes: 1.9 },
    { save: 'exec', command: 'exec bulk turns --rounds 7 --seconds 1', minutes: 3.1 },
    { save: 'rpc', command: 'rpc turns --rounds 7 --seconds 1', minutes: 1.4 },
    { save: 'modules', command: 'modules --rounds 7 --seconds 0.2', minutes: 0.9 },
  ],
  [{ save: 'copies', command: 'copies --rounds 9 --seconds 1', minutes: 9.5 }],
  [
    { save: 'first-tcp', command: 'tcp first --rounds 5', minutes: 0.6 },
    { save: 'hold-tcp', command: 'tcp hold --rounds 1', minutes: 1.4 },
    { save: 'capacity-farm', command: 'farm capacity --rounds 1', minutes: 0.7 },
    {
      save: 'large-labs',
      command: 'scripts/measure/time-labs json-large 100 2',
      quick: 'scripts/measure/time-labs json-large 3 1',
      minutes: 2.2,
    },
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
  ],
  [
    {
      save: 'link-options',
      command: 'scripts/measure/time-link-options.mjs 5',
      quick: 'scripts/measure/time-link-options.mjs 1',
      minutes: 2.6,
      printsTable: true,
    },
    {
      save: 'run-udp',
      command: 'scripts/measure/time-run-udp.mjs 5',
      quick: 'scripts/measure/time-run-udp.mjs 1',
      minutes: 1.3,
      printsTable: true,
    },
    { save: 'sweep', command: 'scripts/measure/time-sweep.mjs', minutes: 0.4, printsTable: true },
  ],
]

export const PLAN = PARTS.flat()

/** @param {readonly Measurement[]} some */
export const minutesOf = some => Math.ceil(some.reduce((sum, { minutes }) => sum + minutes, 0))

/**
 * Commands of `putnext bench`. Most of them have no published figures. Each sets the length of its loads, if that
 * can be set, because the release may have another default.
 */
export const GUARDED = [
  'tcp bulk plain pair wire churn first --rounds 1 --seconds 1',
  'tcp flood --rounds 1',
  'udp --rounds 1 --seconds 1',
  'http http1 express http2 grpc --rounds 1 --seconds 2',
  'processors --rounds 1 --seconds 1',
  'store members commits renewals together --rounds 1 --seconds 1',
  'store failover --rounds 1',
  'modules --rounds 1 --seconds 0.2',
  // V8 still compiles during the first round of "turns". The median of three outvotes it, also in the release.
  'rpc turns --rounds 3 --seconds 1',
  'rpc flight blobs --rounds 1 --seconds 1',
  'mapreduce --rounds 1',
  'tls turns --rounds 3 --seconds 1',
  'tls bulk handshakes flight --rounds 1 --seconds 1',
  'nfs --rounds 1',
  'names queries watchers --rounds 1 --seconds 1',
  'wireguard --rounds 1 --seconds 1',
  'filter --rounds 1 --seconds 0.2',
  'link --rounds 1 --seconds 1',
  'exec --rounds 1 --seconds 1',
  'watch --rounds 1 --seconds 1',
  'farm packets --rounds 1 --seconds 1',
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
  'scripts/measure/time-link-options.mjs': ['iperf3'],
  'scripts/measure/compare-bbr': ['iperf3', 'ping'],
}

/** @param {string} command @returns {string} the same with one round of short loads, which are still too long for a trial */
export const inOneRound = command =>
  command.replace(/--rounds \d+/, '--rounds 1').replace(/--seconds [\d.]+/, '--seconds 0.25')

/** @param {string} command */
export const withLongerLoads = command =>
  command.replace(/(?<=--seconds )[\d.]+/, seconds => String(Number((LONGER * Number(seconds)).toFixed(3))))

/** @param {string} command @returns {string[]} a command for each scenario that it names; itself if it names none */
export function byScenario(command) {
  const at = command.indexOf(' --')
  const [kind, ...scenarios] = command.slice(0, at).split(' ')
  return scenarios.length === 0 ? [command] : scenarios.map(name => `${kind} ${name}${command.slice(at)}`)
}

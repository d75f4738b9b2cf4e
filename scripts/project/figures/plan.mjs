// The commands of scripts/figures, the most important first. The documents show the same commands.

/**
 * @typedef {object} Measurement
 * @property {string} save name of its JSON file
 * @property {string} command of `putnext bench`: the benchmark, its scenarios, then options with `--rounds`
 * @property {number} minutes that it takes on a quiet machine with 2 processors
 * @property {readonly string[]} [needs] keys of NEEDS in machine.mjs, or names of programs
 * @property {boolean} [extra] it runs only with --all, or when it is named
 * @property {boolean} [unguarded] scripts/check-speed leaves it out
 */

/** @type {readonly Measurement[]} */
export const PLAN = [
  {
    save: 'tcp',
    command: 'tcp bulk plain pair --rounds 15 --seconds 0.1 --decide 45',
    minutes: 4,
    needs: ['iperf3'],
  },
  { save: 'churn-tcp', command: 'tcp churn first --rounds 5 --decide 180', minutes: 2.1 },
  { save: 'udp', command: 'udp --rounds 20 --seconds 0.1 --decide 180', minutes: 4.2, needs: ['ping'] },
  {
    save: 'http',
    command: 'http http1 express http2 grpc --rounds 20 --seconds 0.1 --decide 60',
    minutes: 3.3,
    needs: ['express', 'wrk', 'grpc'],
  },
  {
    save: 'processors',
    command: 'processors --rounds 10 --seconds 0.3 --decide 180',
    minutes: 7.2,
    needs: ['wrk', 'express'],
  },
  { save: 'hold-tcp', command: 'tcp hold --rounds 1', minutes: 2, unguarded: true },
  {
    save: 'members-store',
    command: 'store members --rounds 5 --seconds 0.25 --decide 480',
    minutes: 9.3,
    needs: ['disk', 'etcd'],
  },
  {
    save: 'failover-store',
    command: 'store failover --rounds 5 --decide 180',
    minutes: 5.4,
    needs: ['disk', 'etcd'],
  },
  { save: 'modules', command: 'modules --rounds 20 --seconds 0.02 --decide 10', minutes: 0.3 },
  {
    save: 'copies',
    command: 'copies --rounds 20 --decide 30',
    minutes: 3,
    needs: ['chromium'],
    unguarded: true,
  },
  {
    save: 'rpc',
    command: 'rpc turns flight blobs --rounds 15 --seconds 0.1 --decide 180',
    minutes: 4.5,
    needs: ['libtirpc', 'grpc'],
  },
  { save: 'mapreduce', command: 'mapreduce --rounds 5 --decide 180', minutes: 4.2, needs: ['mawk'] },
  {
    save: 'store',
    command: 'store commits renewals together --rounds 5 --seconds 0.2 --decide 180',
    minutes: 6.6,
    needs: ['disk', 'sqlite'],
  },
  {
    save: 'tls',
    command: 'tls bulk handshakes turns flight --rounds 5 --seconds 0.2 --decide 180',
    minutes: 7.9,
  },
  { save: 'wire-tcp', command: 'tcp wire flood --rounds 5 --seconds 0.1 --decide 45', minutes: 1.4 },
  { save: 'nfs', command: 'nfs --rounds 5 --decide 40', minutes: 1.5, needs: ['nfs-cp', 'ganesha.nfsd'] },
  {
    save: 'names',
    command: 'names queries watchers --rounds 10 --seconds 0.25 --decide 45',
    minutes: 0.5,
    needs: ['dnsperf', 'dnsmasq'],
  },
  {
    save: 'wireguard',
    command: 'wireguard --rounds 5 --seconds 0.5 --decide 40',
    minutes: 0.6,
    needs: ['wireguard-go', 'wg'],
  },
  { save: 'filter', command: 'filter --rounds 20 --seconds 0.02 --decide 30', minutes: 0.6 },
  { save: 'link', command: 'link --rounds 5 --decide 20', minutes: 1.8 },
  {
    save: 'exec',
    command: 'exec --rounds 5 --seconds 0.1 --decide 180',
    minutes: 5,
    needs: ['slirp4netns', 'pasta'],
  },
  { save: 'watch', command: 'watch --rounds 10 --seconds 1 --decide 40', minutes: 0.9 },
  { save: 'farm', command: 'farm packets --rounds 5 --seconds 0.3 --decide 60', minutes: 1 },
  { save: 'capacity-farm', command: 'farm capacity --rounds 5', minutes: 0.6, unguarded: true },
  ...[
    { save: 'lan-store', command: 'store lan --rounds 5 --seconds 1', minutes: 1.2, needs: ['disk'] },
    {
      save: 'loss-tcp',
      command: 'tcp lossrare losssome lossmuch --rounds 5',
      minutes: 1.6,
      needs: ['cubic'],
    },
    { save: 'size-store', command: 'store size --rounds 5 --seconds 0.3', minutes: 2, needs: ['disk'] },
    { save: 'keys-store', command: 'store keys --rounds 5', minutes: 3.5, needs: ['disk', 'etcd'] },
    { save: 'return-store', command: 'store return --rounds 5', minutes: 6, needs: ['disk'] },
    { save: 'hold-store', command: 'store hold --rounds 1', minutes: 2, needs: ['disk'] },
    { save: 'links-tcp', command: 'tcp lossnone reorder --rounds 5', minutes: 4, needs: ['cubic'] },
    { save: 'fairness-tcp', command: 'tcp fairness --rounds 5', minutes: 8.5, needs: ['cubic'] },
  ].map(one => ({ ...one, extra: true, unguarded: true })),
]

/** @param {string} command @returns {string} the same with one round, whose loads are too long for a trial */
export const inOneRound = command =>
  command
    .replace(/--rounds \d+/, '--rounds 1')
    .replace(/ --decide \d+/, '')
    .replace(/--seconds 0\.[12]\b/, '--seconds 0.25')

/** @param {string} command @returns {string[]} a command for each scenario that it names; itself if it names none */
export function byScenario(command) {
  const at = command.indexOf(' --')
  const [kind, ...scenarios] = command.slice(0, at).split(' ')
  return scenarios.length === 0 ? [command] : scenarios.map(name => `${kind} ${name}${command.slice(at)}`)
}

/** @param {string} command @returns {number} its longest time for further rounds, in minutes, with up to four scenarios unnamed */
export const decidingMinutes = command =>
  (Number(/--decide (\d+)/.exec(command)?.[1] ?? 0) * Math.max(4, byScenario(command).length)) / 60

// What scripts/figures runs. The documents show the same commands.

/**
 * @typedef {object} Measurement
 * @property {string} save name of its JSON file
 * @property {string} command of `putnext bench`
 * @property {number} minutes that it takes, about
 * @property {string | null} quick the same in some seconds; null for what has no short form
 */

/** @type {readonly Measurement[]} */
export const PLAN = [
  { save: 'udp', command: 'udp --rounds 7', minutes: 6, quick: 'udp --rounds 1 --seconds 0.3 --pings 100' },
  {
    save: 'tcp',
    command: 'tcp bulk plain pair churn flood --rounds 5',
    minutes: 14,
    quick: 'tcp bulk plain pair churn flood --rounds 1 --seconds 0.3',
  },
  {
    save: 'wire-tcp',
    command: 'tcp wire --rounds 5',
    minutes: 3,
    quick: 'tcp wire --rounds 1 --seconds 0.3',
  },
  {
    save: 'links-tcp',
    command: 'tcp lossnone lossrare losssome lossmuch reorder fairness --rounds 5',
    minutes: 22,
    quick: null,
  },
  { save: 'hold-tcp', command: 'tcp hold --rounds 1', minutes: 2, quick: null },
  { save: 'http', command: 'http --rounds 5', minutes: 6, quick: 'http --rounds 1 --seconds 0.3' },
  { save: 'rpc', command: 'rpc --rounds 5', minutes: 8, quick: 'rpc --quick --rounds 1 --seconds 0.3' },
  {
    save: 'store',
    command: 'store --rounds 5',
    minutes: 8,
    quick: 'store commits renewals together --rounds 1 --seconds 0.3',
  },
  { save: 'hold-store', command: 'store hold --rounds 1', minutes: 4, quick: null },
  { save: 'members-store', command: 'store members --rounds 5', minutes: 8, quick: null },
  { save: 'lan-store', command: 'store lan --rounds 5', minutes: 3, quick: null },
  { save: 'failover-store', command: 'store failover --rounds 5', minutes: 13, quick: null },
  { save: 'large-store', command: 'store keys return --rounds 3', minutes: 9, quick: null },
  {
    save: 'mapreduce',
    command: 'mapreduce --rounds 5',
    minutes: 2,
    quick: 'mapreduce --rounds 1',
  },
  { save: 'nfs', command: 'nfs --rounds 5', minutes: 1, quick: 'nfs --rounds 1 --bytes 100000000' },
  {
    save: 'farm',
    command: 'farm --rounds 5',
    minutes: 1,
    quick: 'farm packets --rounds 1 --seconds 0.3',
  },
  {
    save: 'names',
    command: 'names queries --rounds 5 --seconds 1',
    minutes: 1,
    quick: 'names queries --rounds 1 --seconds 0.3',
  },
  { save: 'watchers-names', command: 'names watchers --rounds 5 --seconds 1', minutes: 1, quick: null },
  { save: 'tls', command: 'tls --rounds 5 --seconds 1', minutes: 4, quick: 'tls --rounds 1 --seconds 0.3' },
  {
    save: 'wireguard',
    command: 'wireguard --rounds 5 --seconds 1',
    minutes: 1,
    quick: 'wireguard --rounds 1 --seconds 0.3',
  },
  { save: 'filter', command: 'filter --rounds 7', minutes: 1, quick: 'filter --rounds 1 --seconds 0.05' },
  { save: 'modules', command: 'modules --rounds 7', minutes: 1, quick: 'modules --rounds 1 --seconds 0.02' },
  { save: 'copies', command: 'copies --rounds 5', minutes: 14, quick: 'copies --quick --rounds 1' },
]

/** The words that users bring from other tools, for suggestions. By spelling alone, "start" would suggest "status". */

/** Foreign words, and our words for the same thing. Where several of ours are valid, the first is suggested. */
const SYNONYMS: readonly (readonly [foreign: string, ours: string])[] = [
  // Commands and actions.
  ['init initialize initialise bootstrap setup', 'init new found'],
  ['create new make', 'found init up new add put submit'],
  ['start run up launch deploy', 'up run start submit apply found'],
  ['stop down kill halt shutdown destroy teardown', 'down stop cancel'],
  ['rm remove delete del', 'remove delete rm down unset revoke forget cancel stop'],
  ['ls list ps', 'list ls members nodes status show'],
  ['show status inspect info describe', 'status show inspect info list get'],
  ['add set write', 'put set add push'],
  ['get read cat', 'get cat show'],
  ['log tail', 'logs'],
  ['shell sh ssh attach', 'exec'],
  ['graph', 'draw'],
  ['test validate lint verify check', 'check verify'],
  ['backup snapshot dump', 'save export'],
  ['restore import', 'load apply'],
  ['rollback revert', 'undo'],
  ['disconnect unplug', 'down cut'],
  ['resume unpause', 'continue'],
  // Impairments.
  ['latency lag', 'delay'],
  ['bandwidth bw speed throughput bitrate', 'rate'],
  ['drop drops droprate lossrate packetloss', 'loss'],
  ['corruption', 'corrupt'],
  ['dup duplication', 'duplicate'],
  ['reordering', 'reorder'],
  ['qdisc aqm', 'queue'],
  ['buffer queuesize maxqueuesize', 'limit'],
  ['netem impairment impairments toxics', 'impair'],
  // Other keys.
  ['cpus cores threads', 'processors'],
  ['controller', 'centre'],
]

/** @returns our words for `word`, best first. Case, dashes and underscores in `word` do not matter. */
export function synonymsOf(word: string): string[] {
  const plain = word.toLowerCase().replace(/[-_]/g, '')
  return SYNONYMS.flatMap(([foreign, term]) => (foreign.split(' ').includes(plain) ? term.split(' ') : []))
}

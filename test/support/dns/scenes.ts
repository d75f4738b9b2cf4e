/** Servers with odd habits, and what a lookup finds there. glibc confirms these results. */
import { FLAG, RCODE, TYPE } from '../../../src/node/dns/constants.ts'
import {
  type Asked,
  address,
  alias,
  BOTH,
  denies,
  fails,
  type Habit,
  knows,
  noData,
  record,
  silent,
  slow,
  when,
  wireName,
} from './servers.ts'

export const SERVERS = ['10.0.0.1', '10.0.0.2', '10.0.0.3']
/** An address whose port 53 is closed. */
export const CLOSED = '10.0.0.4'
export const SEARCH = ['one.test', 'two.test']

export interface Scene {
  /** The habit of each server; null for a closed port. */
  readonly servers: readonly (Habit | null)[]
  /** Null if the lookup fails, and empty if there is no such name. */
  readonly found: readonly string[] | null
  /** What glibc finds, if that is less. */
  readonly glibc?: readonly string[]
  /** What follows the scene's own label in the name that is looked up. Default: `.test.` */
  readonly rest?: string
  /** glibc needs seconds for it. */
  readonly isSlow?: true
  /** Longest virtual time that the node may need, in ms. Default: 500. */
  readonly withinMs?: number
}

export const serversOf = ({ servers }: Scene): string[] =>
  servers.map((habit, i) => (habit ? SERVERS[i]! : CLOSED))

const V4 = BOTH.slice(0, 1)
const V6 = BOTH.slice(1)
const isA = ({ type }: Asked): boolean => type === TYPE.A
const isAaaa = ({ type }: Asked): boolean => type === TYPE.AAAA
const hasEdns = (asked: Asked): boolean => asked.hasEdns
const isFirst = ({ earlier }: Asked): boolean => earlier === 0
const isUdp = ({ isTcp }: Asked): boolean => !isTcp
const inOne = ({ name }: Asked): boolean => name.endsWith('.one.test')
const inTwo = ({ name }: Asked): boolean => name.endsWith('.two.test')
const NS = record('test', TYPE.NS, wireName('ns.test'))
const refers: Habit = () => ({ flags: 0, sections: [[], [NS]] })
const cuts: Habit = () => ({ flags: FLAG.RA | FLAG.TC })
export const knowsOther: Habit = ({ name, type }) => ({ sections: [[address(name, type, 2)]] })
const answers =
  (records: (name: string, type: number) => number[][]): Habit =>
  ({ name, type }) => ({ sections: [records(name, type)] })
const waits = (withinMs: number) => ({ isSlow: true, withinMs }) as const

const ERRORS = (['SERVFAIL', 'REFUSED', 'NOTIMP', 'FORMERR'] as const).flatMap((code): [string, Scene][] => {
  const error = fails(RCODE[code])
  // glibc gives up at FORMERR.
  const more = code === 'FORMERR' ? { glibc: [] } : {}
  return [
    [`${code}-first`, { servers: [error, knows], found: BOTH, ...more }],
    [`${code}-once`, { servers: [when(isFirst, error)], found: BOTH, ...more }],
    [`${code}-always`, { servers: [error, error], found: null }],
    [`${code}-for-edns`, { servers: [when(hasEdns, error)], found: BOTH }],
    [`${code}-for-aaaa`, { servers: [when(isAaaa, error)], found: V4 }],
  ]
})

export const SCENES: Record<string, Scene> = {
  ...Object.fromEntries(ERRORS.map(([label, scene]) => [label.toLowerCase(), scene])),
  plain: { servers: [knows, knowsOther], found: BOTH },
  missing: { servers: [denies, knows], found: [] },
  'no-data': { servers: [noData, knows], found: [] },
  'no-data-for-a': { servers: [when(isA, noData)], found: V6 },
  'missing-for-aaaa': { servers: [when(isAaaa, denies)], found: V4 },
  'closed-first': { servers: [null, knows], found: BOTH },
  'closed-first-missing': { servers: [null, denies], found: [] },
  'closed-only': { servers: [null], found: null },
  referral: { servers: [refers, knows], found: BOTH },
  'referral-only': { servers: [refers], found: null },
  'referral-with-glue': {
    servers: [() => ({ flags: 0, sections: [[], [NS], [address('ns.test', TYPE.A, 9)]] }), knows],
    found: BOTH,
    glibc: [],
  },
  'empty-without-recursion': { servers: [() => ({ flags: 0 }), knows], found: BOTH },
  'empty-with-authority': { servers: [() => ({ flags: FLAG.AA, sections: [[], [NS]] }), knows], found: [] },
  truncated: { servers: [when(isUdp, cuts)], found: BOTH },
  'truncated-then-closed': { servers: [when(isUdp, cuts, silent), knows], found: BOTH },
  chain: {
    servers: [answers((name, type) => [alias(name, 'b.x'), alias('b.x', 'c.x'), address('c.x', type)])],
    found: BOTH,
  },
  'chain-in-other-case': {
    servers: [answers((name, type) => [alias(name.toUpperCase(), 'B.x'), address('b.X', type)])],
    found: BOTH,
  },
  'chain-backwards': {
    servers: [answers((name, type) => [address('c.x', type), alias('b.x', 'c.x'), alias(name, 'b.x')])],
    found: BOTH,
    glibc: [],
  },
  'chain-without-end': { servers: [answers(name => [alias(name, 'b.x')])], found: [] },
  'address-and-alias': {
    servers: [answers((name, type) => [address(name, type), alias(name, 'b.x')])],
    found: BOTH,
  },
  'address-of-another': { servers: [answers((_, type) => [address('other.x', type)])], found: [] },
  'search-second': { servers: [when(inOne, denies, when(inTwo, knows, knowsOther))], rest: '', found: BOTH },
  'search-after-no-data': { servers: [when(inOne, noData)], rest: '', found: BOTH },
  'search-after-servfail': { servers: [when(inOne, fails(RCODE.SERVFAIL))], rest: '', found: BOTH },
  'search-bare-last': {
    servers: [when(asked => inOne(asked) || inTwo(asked), denies)],
    rest: '',
    found: BOTH,
  },
  'search-dotted-first': { servers: [when(inOne, knowsOther)], rest: '.sub', found: BOTH },
  'search-dotted-later': { servers: [when(inTwo, knows, denies)], rest: '.sub', found: BOTH },
  'search-not-after-dot': { servers: [when(inOne, knows, denies)], rest: '.sub.', found: [] },
  'drops-edns': { servers: [when(hasEdns, silent)], found: BOTH, withinMs: 3_100 },
  slow: { servers: [slow(2_500, knows)], found: BOTH, ...waits(2_600) },
  slower: { servers: [slow(9_000, knows)], found: BOTH, ...waits(9_100) },
  'slow-aaaa': { servers: [when(isAaaa, slow(2_500, knows))], found: BOTH, ...waits(2_600) },
  'slow-a': { servers: [when(isA, slow(4_000, knows))], found: BOTH, ...waits(4_100) },
  'slow-a-missing-aaaa': { servers: [when(isA, slow(4_000, knows), denies)], found: V4, ...waits(4_100) },
  'slow-without-edns': {
    servers: [slow(2_500, when(hasEdns, fails(RCODE.FORMERR)))],
    found: BOTH,
    ...waits(5_100),
  },
  'slow-over-tcp': { servers: [when(isUdp, cuts, slow(3_000, knows))], found: BOTH, ...waits(3_100) },
  'slow-then-missing': { servers: [slow(4_500, knows), denies], found: BOTH, ...waits(4_600) },
  'slow-then-no-data': { servers: [slow(4_500, knows), noData], found: BOTH, ...waits(4_600) },
  'slow-then-refused': { servers: [slow(4_500, knows), fails(RCODE.REFUSED)], found: BOTH, ...waits(4_600) },
  'lost-once': { servers: [when(isFirst, silent)], found: BOTH, ...waits(1_100) },
  'ignores-aaaa': { servers: [when(isAaaa, silent)], found: V4, ...waits(3_100) },
  'ignores-a': { servers: [when(isA, silent)], found: V6, glibc: [], ...waits(10_100) },
  'ignores-aaaa-missing': { servers: [when(isAaaa, silent, denies)], found: [], ...waits(10_100) },
  'ignores-aaaa-search': {
    servers: [when(isAaaa, silent, when(inOne, denies))],
    rest: '',
    found: V4,
    ...waits(13_100),
  },
  'dead-first': { servers: [silent, when(isAaaa, noData)], found: V4, ...waits(2_100) },
  'dead-first-missing': { servers: [silent, denies], found: [], ...waits(5_100) },
  'dead-two': { servers: [silent, silent, slow(4_000, knows)], found: BOTH, ...waits(8_100) },
  'dead-only': { servers: [silent], found: null, ...waits(10_100) },
  'search-ends-at-silence': {
    servers: [when(inOne, silent, when(inTwo, knowsOther))],
    rest: '',
    found: BOTH,
    ...waits(10_100),
  },
}

/** The first label of a name chooses the scene. */
export const playScenes: Habit = asked =>
  SCENES[asked.name.split('.')[0]!]!.servers[SERVERS.indexOf(asked.server)]!(asked)

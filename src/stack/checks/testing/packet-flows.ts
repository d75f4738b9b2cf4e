/** Guesses the addresses and ports on which a module acts. */
import { inspect } from 'node:util'
import { formatAddress, formatV4Word, formatV6Words, parseAddress } from '../../base/address/address.ts'
import type { PortsSpec } from '../../packet/build-spec.ts'
import { type Bench, DIRECTIONS, type Direction } from './compliance-bench.ts'

/** Most guessed addresses of each family, and most guessed ports. */
const [ADDRESSES_MAX, PORTS_MAX] = [6, 16]
const FOREIGN_ADDRESSES = [
  ['10.77.1.1', '198.51.100.7'],
  ['fd77:1::1', '2001:db8:77::7'],
]

export interface TrialFlow {
  readonly direction: Direction
  readonly source: string
  readonly destination: string
  readonly ports: PortsSpec
}

/** Instances of classes, such as queues and timers, are full of numbers that are no addresses. */
const isSetting = (value: unknown): boolean =>
  typeof value !== 'object' || value === null || value.constructor === Object || Symbol.iterator in value

const numbersIn = (text: string): number[] =>
  (text.match(/(?<![\w.])-?(0x[\da-f_]+|\d[\d_]*)(?![\w.])/gi) ?? []).map(word =>
    Number(word.replaceAll('_', '')),
  )

/** Finds addresses in the usual notation, as lists of four bytes or words, and as numbers of 32 bits. */
function addressesIn(text: string): string[] {
  const written = text.match(/(\d+\.){3}\d+|[\da-f]*:[\da-f]*:[\da-f:]*/gi) ?? []
  const lists = (text.match(/[[(]\s*(-?\d\w*,\s*){3}-?\d\w*\s*[\])]/g) ?? []).map(numbersIn)
  return [
    // A network stands for one of its hosts.
    ...written.map(word => word.replace(/\.0$/, '.9').replace(/::$/, '::9')),
    ...lists.map(([a = 0, b = 0, c = 0, d = 0]) =>
      a >>> 8 === 0 ? [a, b, c, d].join('.') : formatV6Words(a, b, c, d),
    ),
    ...numbersIn(text).flatMap(word => (word >>> 24 > 0 && word >>> 24 < 224 ? formatV4Word(word) : [])),
  ]
    .flatMap(word => parseAddress(word) ?? [])
    .map(formatAddress)
}

/** The flows to try: each pair of addresses, and each port between an address and an unrelated host. */
export function candidateFlows({ info, queue, options }: Bench): TrialFlow[] {
  const { addresses = [], ports = [], source = '' } = options
  const texts = [
    inspect([options.open, info.describe?.(queue.state)], { depth: 6 }),
    [source, info.open, info.read.put, info.write.put].join('\n'),
    inspect(Object.values(queue.state ?? {}).filter(isSetting), { depth: 2 }),
  ]
  const found = [...new Set(texts.flatMap(addressesIn))]
  // Code is full of small offsets, which would crowd out its ports.
  const rank = (port: number): number => Number(port < 53) + Number(port < 21)
  const numbers = texts.flatMap(text => numbersIn(text).sort((a, b) => rank(a) - rank(b)))
  const guessed = [...new Set(numbers)].filter(port => port > 0 && port < 0xffff).slice(0, PORTS_MAX)
  const withPorts = [...ports, ...guessed].flatMap(port => [{ destinationPort: port }, { sourcePort: port }])
  return FOREIGN_ADDRESSES.flatMap(foreign => {
    const isOfFamily = (address: string): boolean => address.includes(':') === foreign[0]!.includes(':')
    const given = addresses.filter(isOfFamily)
    const all = [...new Set([...foreign, ...given, ...found.filter(isOfFamily).slice(0, ADDRESSES_MAX)])]
    const pairs = all.flatMap(one => all.filter(other => other !== one).map(other => [one, other] as const))
    return pairs.flatMap(pair => {
      const triesPorts = pair.includes(foreign[1]!) || pair.every(address => given.includes(address))
      return [{}, ...(triesPorts ? withPorts : [])].flatMap(ports =>
        DIRECTIONS.map(direction => ({ direction, source: pair[0], destination: pair[1], ports })),
      )
    })
  })
}

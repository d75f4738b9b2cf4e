/** The probes, as the tests see them. They are plain JavaScript, since they use more of Node than our types have. */
import { readFileSync } from 'node:fs'
import { missing, NEWER_NODE } from '../../src/stack/host/testing/requirements.ts'

export const WAYS = ['putnext/net', 'services.app', 'putnext run', 'simulate'] as const
export type Way = (typeof WAYS)[number]

/** Names by their owner, separated by spaces: `{ 'net.Server': 'listen on:drop', net: 'connect' }`. */
export type Names = Readonly<Record<string, string>>

/** A result that differs from the kernel's on purpose. */
export interface Difference {
  readonly ways: readonly Way[]
  /** Words of the row in docs/reference/supported.md that gives the reason. */
  readonly documented: string
  /** The exact result, or a function that makes it from the kernel's. */
  readonly value?: unknown
  /** Code of the error that ends the probe. */
  readonly threw?: string
  /** True if the probe cannot run in these ways, since it waits for an event that they do not have. */
  readonly isSkipped?: boolean
  /** True if the way leaves these sockets to the kernel. */
  readonly usesKernel?: boolean
}

export interface Probe {
  readonly title: string
  readonly covers: Names
  /** First release with the feature, if that is later than 26.0: '26.4'. */
  readonly since?: string
  readonly differences?: readonly Difference[]
  /** Source of the probe's function, and of the declarations in its file that the function uses. */
  readonly source: string
}

const index = new URL('probes/index.mjs', import.meta.url).href
export const PROBES: readonly Probe[] = [...(await import(index)).PROBES.values()]

export const differenceOf = (probe: Probe, way: string): Difference | undefined =>
  probe.differences?.find(({ ways }) => ways.includes(way as Way))

export const runsHere = ({ since = '26.0' }: Probe): boolean =>
  process.versions.node.localeCompare(since, 'en', { numeric: true }) >= 0

/** Matches the source of a probe that uses an IPv6 address or socket. */
const USES_IPV6 = /['`]::|udp6|ipv6Only/
const noIpv6 = missing('::1')

/** @returns why the probe cannot run in this way, or on the kernel, on this machine; '' if it can */
export function reasonToSkip(probe: Probe, way: string): string {
  if (!runsHere(probe)) return NEWER_NODE
  if (differenceOf(probe, way)?.isSkipped) return 'a documented difference from Node'
  return noIpv6 !== '' && USES_IPV6.test(probe.source) ? noIpv6 : ''
}

const PAGE = readFileSync(new URL('../../docs/reference/supported.md', import.meta.url), 'utf8')
const ROWS_WITH_REASON = PAGE.slice(PAGE.indexOf('\n## Differences from Node.js'))
  .split('\n')
  .filter(row => /^\|.+\|.+\|.*\w.*\|$/.test(row))

/** Whether docs/reference/supported.md has these words in a row on Node's modules that gives a reason. */
export const isDocumented = (words = ''): boolean =>
  words !== '' && ROWS_WITH_REASON.some(row => row.includes(words))

// @module-tag short
/** Every option, method, property and event of Node's network modules is compared by a probe, or listed in `unprobed/`. */
import { readdirSync } from 'node:fs'
import { expect, it } from 'vitest'
import { NEWER_NODE, skipFor } from '../../src/stack/host/testing/requirements.ts'
import { namesInNode, namesInTypes } from './node-names.ts'
import { isDocumented, type Names, PROBES, runsHere } from './probe.ts'

/** Names that no probe compares. */
interface Unprobed {
  /** An owner with `*` stands for all its names. */
  readonly names: Names
  /** Why these names have no contact with sockets. */
  readonly noContact?: string
  /** Words of the row in docs/reference/supported.md that says why they are refused. */
  readonly refused?: string
}

const folder = new URL('unprobed/', import.meta.url)
const lists = await Promise.all(readdirSync(folder).map(file => import(new URL(file, folder).href)))
const UNPROBED: Unprobed[] = lists.flatMap(list => list.default)

const ownerOf = (name: string): string => name.split(' ')[0]!
const moduleOf = (name: string): string => name.split(/[. ]/)[0]!
const wordOf = (name: string): string => name.split(/[. ]/).at(-1)!
const flatten = (names: Names): string[] =>
  Object.entries(names).flatMap(([owner, list]) =>
    list
      .trim()
      .split(/\s+/)
      .map(name => `${owner} ${name}`),
  )

/** Modules whose options and events a module passes on. */
const BELOW: Record<string, string[]> = {
  'dns/promises': ['dns'],
  tls: ['net'],
  http: ['net'],
  https: ['net', 'tls', 'http'],
  http2: ['net', 'tls', 'http'],
}

/** Leaves out the words of Node's source for which the types name an owner. */
function withoutRepeats(names: string[]): string[] {
  const isFromSource = (name: string): boolean => ownerOf(name).endsWith('.source')
  const owned = new Set(
    names.filter(name => !isFromSource(name)).map(name => `${moduleOf(name)} ${wordOf(name)}`),
  )
  const isOwned = (name: string): boolean =>
    [moduleOf(name), ...(BELOW[moduleOf(name)] ?? [])].some(module => owned.has(`${module} ${wordOf(name)}`))
  return [...new Set(names)].filter(name => !isFromSource(name) || !isOwned(name)).sort()
}

const running = new Set(namesInNode())
const here = new Set([...running, ...namesInTypes()])
const NAMES = withoutRepeats([...here])

it('finds exports, members, options and events in the running Node', () => {
  const samples = ['net connect', 'net.Socket setNoDelay', 'net.Server asyncDispose', 'dns.Resolver cancel']
  samples.push('net.source ipv6Only', 'net.source on:drop', 'dgram.source lookup', 'tls.source ciphers')
  samples.push('http.source on:finish', 'http2.Http2Session goaway', 'http2.source on:goaway')
  samples.push('net.ServerOpts noDelay', 'dgram.Socket on:message')
  expect(samples.filter(name => !here.has(name))).toEqual([])
})

const covered = PROBES.flatMap(probe => flatten(probe.covers))
const unprobed = UNPROBED.flatMap(({ names }) => flatten(names))

it.each([...new Set(NAMES.map(moduleOf))])('each name of %s is compared, or listed with a reason', module => {
  const known = new Set([...covered, ...unprobed])
  const missing = NAMES.filter(name => moduleOf(name) === module).filter(
    name => !known.has(name) && !known.has(`${ownerOf(name)} *`),
  )
  const advice =
    "write a probe in test/as-node/probes that shows each name's effect, and name it under `covers`. " +
    'If Putnext refuses it, or it has no contact with sockets, list it in test/as-node/unprobed'
  expect(missing, advice).toEqual([])
})

it('each name that is covered or listed exists in Node', context => {
  skipFor(context, PROBES.every(runsHere) ? '' : NEWER_NODE)
  const existing = new Set(NAMES.flatMap(name => [name, `${ownerOf(name)} *`]))
  const unknown = [...covered, ...unprobed].filter(name => !existing.has(name))
  expect(unknown, 'correct or remove it').toEqual([])
  expect(covered.filter(name => name.endsWith('*'))).toEqual([])
})

it('a name that this Node has is not left to probes that are skipped here', () => {
  const run = new Set([...PROBES.filter(runsHere).flatMap(probe => flatten(probe.covers)), ...unprobed])
  const skipped = covered.filter(name => running.has(name) && !run.has(name))
  expect(skipped, 'correct `since` of the probe').toEqual([])
})

it('a probe mentions each name that it covers', () => {
  const unmentioned = PROBES.flatMap(({ title, covers, source }) =>
    flatten(covers)
      .filter(name => !new RegExp(`(?<!\\w)${wordOf(name).replace('on:', '')}(?!\\w)`).test(source))
      .map(name => `${title}: ${name}`),
  )
  expect(unmentioned).toEqual([])
})

it('each name without a probe has its reason, and a refusal is in docs/reference/supported.md', () => {
  const unexplained = UNPROBED.filter(({ noContact, refused }) => !noContact && !isDocumented(refused))
  expect(unexplained).toEqual([])
})

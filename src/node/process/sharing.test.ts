import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import type { NodeConfigInput } from '../config/schema.ts'
import { SharedConfigs } from './shared-config.ts'
import { checkSharedRequest, reasonForOwnProcess } from './sharing.ts'

const TUN = { name: 'tun0', driver: 'tun' }
const nodeWith = (more: object) => ({ version: 1, name: 'a', links: [TUN], ...more }) as NodeConfigInput

describe('reasonForOwnProcess', () => {
  it.each([
    {},
    { services: ['echo', 'iperf', 'metrics'], processors: 1, ipc: '/run/a.ipc' },
    { services: { files: { directory: '.' }, app: false } },
    { links: [{ ...TUN, modules: [{ integrity: { secret: 'x' } }] }] },
    { links: [{ name: 'eth0', driver: 'ethernet', modules: ['ether', { impair: { delay: '1ms' } }] }] },
  ])('lets %j share', more => expect(reasonForOwnProcess(FEATURES, nodeWith(more))).toBeNull())

  it.each([
    [{ future: true }, 'it has the key "future"'],
    [{ processors: 'auto' }, 'it has several threads'],
    [{ modules: ['mine.ts'] }, "its file mine.ts does not begin with 'use shared'"],
    [{ modules: { trusted: ['key'] } }, 'it runs only signed code'],
    [{ autopush: { tcp: ['./mine.ts'] } }, "its file ./mine.ts does not begin with 'use shared'"],
    [{ links: [{ ...TUN, modules: [{ 'some-package': {} }] }] }, 'it runs a module of yours'],
    [{ links: [{ ...TUN, netns: 'other' }] }, 'its link tun0 has the key "netns"'],
    [{ links: [{ name: 'l', driver: './slip.ts' }] }, 'it runs a driver of yours'],
    [{ links: [{ name: 'wg0', driver: 'wireguard' }] }, "its WireGuard link uses the kernel's sockets"],
    [{ ipc: { path: 'a.ipc', mapped: true } }, 'programs map its memory'],
    [{ services: { app: 'server.js' } }, 'it runs the service app'],
    [{ services: ['future'] }, 'it runs the service future'],
    [{ services: { metrics: { kernel: true } } }, "its service metrics uses the kernel's sockets"],
  ])('keeps %j apart', (more, reason) => expect(reasonForOwnProcess(FEATURES, nodeWith(more))).toBe(reason))
})

it('lets modules share if the lab says so, but no driver and no signed code', () => {
  const reasonOf = (more: object) => reasonForOwnProcess(FEATURES, nodeWith(more), true)
  const links = [{ ...TUN, modules: ['./mine.ts'] }]
  expect(reasonOf({ modules: ['a.ts'], protocols: {}, autopush: { tcp: ['b'] }, links })).toBeNull()
  expect(reasonOf({ links: [{ name: 'l', driver: './slip.ts' }] })).toBe('it runs a driver of yours')
  expect(reasonOf({ modules: { trusted: ['key'] } })).toBe('it runs only signed code')
  for (const op of ['load', 'reload']) checkSharedRequest('a', '/plumbing', { op }, true)
  expect(() => checkSharedRequest('a', '/plumbing', { op: 'future' }, true)).toThrow('cannot future')
})

describe("'use shared'", () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-sharing-'))
  afterAll(() => rmSync(folder, { recursive: true }))
  const fileWith = (text: string, name = 'mine.ts'): string => {
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }
  const load = (file: string) => () => checkSharedRequest('a', '/plumbing', { op: 'load', file })

  it.each([
    "'use shared'",
    '"use shared";export default 1',
    "\uFEFF/** Counts.\n * Fast. */\r\n// More.\r\n'use shared' // It has no state.\r\nimport 'x'",
    "#!/usr/bin/env node\n'use strict'; 'use shared'\nmodule.exports = 1",
  ])('counts in %j', text => {
    expect(reasonForOwnProcess(FEATURES, nodeWith({ modules: [fileWith(text)] }))).toBeNull()
    load(fileWith(text))()
  })

  it.each([
    ["// 'use shared'", 'mine.ts does not begin'],
    ["'use shared'.length", 'mine.ts does not begin'],
    ["'use server'", 'mine.ts does not begin'],
    ["import 'x'\n\n'use shared'", "mine.ts:3: 'use shared' has no effect"],
    ["function open() {\n  'use shared';\n}", 'mine.ts:2: '],
    ["'use share'", "mine.ts:1: 'use share' has no effect"],
    ["'use shraed'", 'mine.ts:1: '],
    ['"Use-Shared"', 'mine.ts:1: '],
    ['`use shared`', 'mine.ts:1: '],
  ])('does not count in %j', (text, message) => {
    expect(reasonForOwnProcess(FEATURES, nodeWith({ modules: [fileWith(text)] }))).toContain(
      'mine.ts does not begin',
    )
    expect(load(fileWith(text))).toThrow(message)
  })

  it('must be in every file of a node, and lifts no other reason', () => {
    const [yes, no] = [fileWith("'use shared'", 'yes.mjs'), fileWith('', 'no.mjs')]
    mkdirSync(join(folder, 'package'))
    fileWith('{"exports": "./entry.js"}', 'package/package.json')
    fileWith("'use shared'", 'package/entry.js')
    const reasonOf = (more: object) => reasonForOwnProcess(FEATURES, nodeWith({ modules: [yes], ...more }))
    const placesOf = (file: string) => [
      { modules: [yes, file], protocols: {}, autopush: { udp: ['by-name'] } },
      { autopush: { tcp: [{ [file]: {} }] } },
      { links: [{ ...TUN, modules: ['ether', file] }] },
    ]
    expect(placesOf(join(folder, 'package')).map(reasonOf)).toEqual([null, null, null])
    for (const place of placesOf(no)) expect(reasonOf(place)).toContain('no.mjs does not begin')
    expect(reasonOf({ links: [{ name: 'l', driver: yes }] })).toBe('it runs a driver of yours')
    expect(reasonOf({ modules: { trusted: ['key'], files: [yes] } })).toBe('it runs only signed code')
  })
})

it('refuses a request that is not known to be safe', () => {
  checkSharedRequest('a', '/plumbing', { op: 'push' })
  expect(() => checkSharedRequest('a', '/future', {})).toThrow(/a shares its process .* answer \/future/)
  expect(() => checkSharedRequest('a', '/plumbing', { op: 'load' })).toThrow('cannot load a module')
})

describe('SharedConfigs', () => {
  it('reads the trace files that a configuration names without their data', async ({ onTestFinished }) => {
    const directory = mkdtempSync(join(tmpdir(), 'traces-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const file = join(directory, 'node.json')
    writeFileSync(join(directory, 'a.trace'), '1\n2\n')
    const links = [{ ...TUN, modules: [{ impair: { trace: 'a.trace' } }] }]
    writeFileSync(file, JSON.stringify(nodeWith({ links })))
    const config = await new SharedConfigs(FEATURES).read(file, '/run/netns/a')
    expect(config.links[0]!.modules).toMatchObject([{ options: { traceData: expect.any(String) } }])
  })

  it('keeps equal tables of hosts once, and checks every other table', async () => {
    const configs = new SharedConfigs(FEATURES)
    const check = (address: string) => configs.check(nodeWith({ hosts: { b: [address] } }), '/run/netns/a')
    const [first, second, third] = [await check('10.0.0.2'), await check('10.0.0.2'), await check('10.0.0.3')]
    expect(second.hosts).toBe(first.hosts)
    expect([second.hosts, third.hosts]).toEqual([{ b: ['10.0.0.2'] }, { b: ['10.0.0.3'] }])
    expect(second.links[0]).toMatchObject({ netns: '/run/netns/a' })
    await expect(check('nowhere')).rejects.toMatchObject({ code: 'ERR_BAD_CONFIG' })
  })
})
